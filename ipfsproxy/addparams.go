package ipfsproxy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// maxInlineSize is Kubo's limit on the data in an identity CID, in bytes.
const maxInlineSize = 128

// defaultInlineLimit is Kubo's default of the option inline-limit, in bytes.
const defaultInlineLimit = 32

// addParams parses the DAG and pin options of add. Errors use Kubo's texts.
func (c *call) addParams(now time.Time, set importSettings) (api.AddParams, error) {
	params := api.NewAddParams()
	if c.flag("nocopy", false) {
		return params, unsupported("nocopy", "the peers cannot read files on your machine; add without this option")
	}
	options, err := c.pinOptions(now)
	if err != nil {
		return params, err
	}
	params.PinOptions = options
	if c.text("expire-at") == "" {
		params.ExpireIn, _ = syntax.Duration(c.text("expire-in")) // validated by pinOptions
	}
	mode, err := c.fileMode(&params)
	if err != nil {
		return params, err
	}
	if err := c.pinParams(&params); err != nil {
		return params, err
	}
	params.Wrap = c.flag("wrap-with-directory", false)
	params.Progress = c.flag("progress", false)
	// Prefer this peer: a later 'files cp' copies only the root and relies on the other blocks being
	// local. Unpinned blocks are stored on this peer only.
	params.Local, params.Near = params.NoPin || c.flag("local", false), true
	if err := c.checkToFiles(params); err != nil {
		return params, err
	}
	if c.flag("trickle", cmp.Or(c.text("layout"), set.UnixFSDAGLayout) == "trickle") {
		params.Layout = "trickle"
	}
	params.Chunker = cmp.Or(c.text("chunker"), set.UnixFSChunker, params.Chunker)
	params.HashFun = cmp.Or(c.text("hash"), set.HashFunction, params.HashFun)
	if err := c.unixfsParams(&params.Unixfs, mode, set); err != nil {
		return params, err
	}
	return params, c.cidParams(&params, set)
}

// fileMode parses the "mode" option: a number is Kubo's file mode, and a word is IPFS Cluster's pin
// mode, which it sets in params.
func (c *call) fileMode(params *api.AddParams) (os.FileMode, error) {
	switch text := c.text("mode"); text {
	case "", string(api.ModeRecursive):
		return 0, nil
	case string(api.ModeDirect):
		params.Mode = api.ModeDirect
		return 0, nil
	default:
		mode, err := strconv.ParseUint(text, 0, 32)
		if err != nil {
			return 0, api.Errorf(api.CodeUnsupported, "option \"mode\": %q is neither a file mode (such as 0644) nor a pin mode (recursive, direct)", text)
		}
		return os.FileMode(mode), nil
	}
}

func (c *call) pinParams(params *api.AddParams) error {
	params.OnlyHash = c.flag("only-hash", false)
	params.NoPin = params.OnlyHash || !c.flag("pin", true) || c.flag("no-pin", false)
	if params.OnlyHash {
		params.Shard, params.Erasure = false, ""
	}
	if params.InShards() && c.has("to-files") {
		name := "shard"
		if params.Erasure != "" {
			name = "erasure"
		}
		return unsupported(name, "MFS keeps whole copies of its files; omit "+name+" or to-files")
	}
	if !c.has("pin-name") {
		return nil
	}
	if params.NoPin {
		return errors.New("pin-name option requires pin to be set")
	}
	params.Name = c.text("pin-name")
	return checkPinName(params.Name)
}

// unixfsParams parses the options that shape the UnixFS nodes.
func (c *call) unixfsParams(u *api.UnixfsParams, mode os.FileMode, set importSettings) error {
	u.Inline, u.InlineLimit = c.flag("inline", false), c.integer("inline-limit", defaultInlineLimit)
	if u.Inline && u.InlineLimit > maxInlineSize {
		return fmt.Errorf("inline-limit %d exceeds maximum allowed size of %d bytes", u.InlineLimit, maxInlineSize)
	}
	u.FileLinks = c.integer("max-file-links", set.UnixFSFileMaxLinks)
	u.DirectoryLinks = c.integer("max-directory-links", set.UnixFSDirectoryMaxLinks)
	u.HAMTFanout = c.integer("max-hamt-fanout", set.UnixFSHAMTDirectoryMaxFanout)
	u.ShardAbove, u.ShardBy = set.hamtThreshold(), set.UnixFSHAMTDirectorySizeEstimation
	u.NoEmptyFolders = !c.flag("empty-dirs", true)
	u.KeepMode, u.KeepMtime, u.Mode = c.flag("preserve-mode", false), c.flag("preserve-mtime", false), mode
	seconds, nanoseconds := c.integer("mtime", 0), c.integer("mtime-nsecs", 0)
	switch {
	case seconds == 0 && nanoseconds != 0:
		return errors.New(`option "mtime-nsecs" requires "mtime" to be provided as well`)
	case nanoseconds > 999_999_999:
		return errors.New("mtime nanoseconds must be in range [1, 999999999]")
	case seconds != 0:
		u.Mtime = time.Unix(int64(seconds), int64(nanoseconds))
	}
	return nil
}

// cidParams selects the CID version and whether leaves are raw.
func (c *call) cidParams(params *api.AddParams, set importSettings) error {
	version, given := c.integer("cid-version", 0), c.has("cid-version")
	if !given && set.CidVersion != nil {
		version, given = *set.CidVersion, true
	}
	if !strings.EqualFold(params.HashFun, "sha2-256") {
		if given && version == 0 {
			return errors.New("CIDv0 only supports sha2-256")
		}
		version = 1 // CIDv0 supports only sha2-256
	}
	params.CidVersion = version
	raw, given := c.flag("raw-leaves", version > 0), c.has("raw-leaves")
	if !given && set.UnixFSRawLeaves != nil {
		raw, given = *set.UnixFSRawLeaves, true
	}
	if u := params.Unixfs; u.KeepMode || u.KeepMtime || u.Mode != 0 || !u.Mtime.IsZero() {
		if given && raw {
			return errors.New("raw-leaves can't be used with UnixFS metadata like mode or modification time")
		}
		raw = false // only dag-pb nodes can carry metadata
	}
	params.RawLeaves = raw
	return nil
}

// importSettings is the Import section of the node's config, which an adopted repository may have.
// Zero values mean Kubo's defaults.
type importSettings struct {
	CidVersion                        *int
	HashFunction                      string
	UnixFSRawLeaves                   *bool
	UnixFSChunker                     string
	UnixFSDAGLayout                   string
	UnixFSFileMaxLinks                int
	UnixFSDirectoryMaxLinks           int
	UnixFSHAMTDirectoryMaxFanout      int
	UnixFSHAMTDirectorySizeThreshold  json.RawMessage // a number, or a string such as 256KiB
	UnixFSHAMTDirectorySizeEstimation string
}

// hamtThreshold returns the size in bytes above which a directory becomes a HAMT, or 0 for Kubo's default.
func (s importSettings) hamtThreshold() int {
	text := string(s.UnixFSHAMTDirectorySizeThreshold)
	_ = json.Unmarshal(s.UnixFSHAMTDirectorySizeThreshold, &text) // unquotes a string; leaves a number as it is
	size, err := humanize.ParseBytes(text)
	if err != nil {
		return 0 // not set; Kubo rejects invalid values at startup
	}
	return int(size)
}

// importSettings reads the node's Import section and caches it: the config does not change while
// the node runs. If the node returns an error, as it does without that section, the defaults apply.
func (p *proxy) importSettings(ctx context.Context) importSettings {
	p.mu.Lock()
	known := p.imports
	p.mu.Unlock()
	if known != nil {
		return *known
	}
	var set struct{ Value importSettings }
	body, err := p.callNode(ctx, "config", "Import")
	if err == nil {
		err = json.Unmarshal(body, &set)
	}
	if ctx.Err() != nil {
		return importSettings{} // the request is about to fail anyway
	}
	if err != nil {
		p.deps.Logger.Debug("IPFS node has no Import config; using defaults", "error", err)
		set.Value = importSettings{}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.imports = &set.Value
	return set.Value
}
