package dagbuild

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
	"github.com/ipfs/boxo/verifcid"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-cidutil"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Format holds the validated parameters that decide the CIDs of files and directories.
type Format struct {
	params    api.AddParams
	trickle   bool
	rawLeaves bool
	builder   cid.Builder // builds the CIDs of dag-pb nodes
}

const maxIdentity = verifcid.DefaultMaxIdentityDigestSize

// NewFormat validates params. All errors have api.CodeInvalid.
func NewFormat(params api.AddParams) (Format, error) {
	p := Format{params: params, rawLeaves: params.RawLeaves}
	switch params.Layout {
	case "", "balanced":
	case "trickle":
		p.trickle = true
	default:
		return Format{}, api.Errorf(api.CodeInvalid, "unknown layout %q; use balanced or trickle", params.Layout)
	}
	if _, err := chunk.FromString(bytes.NewReader(nil), params.Chunker); err != nil {
		return Format{}, api.Errorf(api.CodeInvalid,
			"invalid chunker %q: %w; use for example size-262144, rabin-262144-524288-1048576 or buzhash", params.Chunker, err)
	}
	if err := p.setBuilder(); err != nil {
		return Format{}, err
	}
	err := p.checkUnixfs()
	return p, err
}

// maxFileLinks caps the links per file node. More would not fit in a transferable block.
const maxFileLinks = 1 << 16

// checkUnixfs validates the UnixFS options and fills in Kubo's defaults.
func (p *Format) checkUnixfs() error {
	u := &p.params.Unixfs
	switch {
	case u.FileLinks <= 0:
		u.FileLinks = helpers.DefaultLinksPerBlock
	case u.FileLinks == 1:
		return api.Errorf(api.CodeInvalid, "the maximum number of links per file node must be at least 2")
	}
	u.FileLinks = min(u.FileLinks, maxFileLinks)
	u.HAMTFanout = cmp.Or(u.HAMTFanout, defaultShardFanout)
	if u.HAMTFanout < 8 || u.HAMTFanout > 1024 || u.HAMTFanout&(u.HAMTFanout-1) != 0 {
		return api.Errorf(api.CodeInvalid, "invalid HAMT fanout %d; use a power of 2 from 8 to 1024", u.HAMTFanout)
	}
	if u.ShardAbove <= 0 {
		u.ShardAbove = defaultShardThreshold
	}
	if u.Inline && u.InlineLimit > maxIdentity {
		return api.Errorf(api.CodeInvalid, "inline limit of %d bytes is too large; the maximum is %d", u.InlineLimit, maxIdentity)
	}
	if u.Inline {
		p.builder = cidutil.InlineBuilder{Builder: p.builder, Limit: u.InlineLimit}
	}
	return nil
}

// setBuilder chooses CID version, hash and raw leaves as ipfs add does.
func (p *Format) setBuilder() error {
	hash, ok := multihash.Names[cmp.Or(strings.ToLower(p.params.HashFun), "sha2-256")]
	if !ok || !verifcid.DefaultAllowlist.IsAllowed(hash) {
		return api.Errorf(api.CodeInvalid, "unknown or unsafe hash function %q; use for example sha2-256 or blake2b-256", p.params.HashFun)
	}
	version := p.params.CidVersion
	if version != 0 && version != 1 {
		return api.Errorf(api.CodeInvalid, "unknown CID version %d; use 0 or 1", version)
	}
	if version == 0 && hash != multihash.SHA2_256 {
		// CIDv0 supports only sha2-256. Another hash implies CIDv1, which implies raw leaves unless version
		// 1 was requested explicitly.
		version, p.rawLeaves = 1, true
	}
	p.builder = cid.Prefix{Version: uint64(version), Codec: cid.DagProtobuf, MhType: hash, MhLength: -1}
	if _, err := p.builder.Sum(nil); err != nil {
		return api.Errorf(api.CodeInvalid, "cannot use hash function %q: %w", p.params.HashFun, err)
	}
	return nil
}
