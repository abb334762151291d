package announce

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

const (
	// maxInner limits the inner CIDs of one pin.
	maxInner = 1024
	// maxReads and maxReadBytes limit the search for them.
	maxReads, maxReadBytes = 2 * maxInner, 8 << 20

	// These are part of the permanent formats of an OrbitDB index and a distribution site.
	orbitDBFormat = "holdfast-orbitdb-index/1"
	distCatalog   = "site.json"
)

// Blocks is a node's local store.
type Blocks interface {
	Get(context.Context, cid.Cid) (blocks.Block, error)
	Has(context.Context, cid.Cid) (bool, error)
}

// mayHaveInner reports whether root has the form of an OrbitDB index or of a distribution site.
func mayHaveInner(root cid.Cid) bool {
	return root.Version() == 1 && (root.Type() == cid.DagCBOR || root.Type() == cid.DagProtobuf) && Allowed(root)
}

// Inner returns the CIDs below root that users hand out, the most wanted first: the addresses and heads of an
// OrbitDB index, or the archives of a distribution site. It goes by the content, because another namespace's claim
// can replace a pin's metadata. It skips whatever is missing or malformed.
func Inner(ctx context.Context, store Blocks, root cid.Cid) []multihash.Multihash {
	if !mayHaveInner(root) {
		return nil
	}
	s := search{store: store}
	switch data := s.read(ctx, root); {
	case root.Type() == cid.DagCBOR && bytes.Contains(data, []byte(orbitDBFormat)):
		s.database(ctx, data)
	case root.Type() == cid.DagProtobuf && bytes.Contains(data, []byte(distCatalog)):
		s.site(ctx, data)
	}
	return s.found
}

type search struct {
	store        Blocks
	found        []multihash.Multihash
	reads, bytes int
}

// mayRead counts an access to the store, and reports whether it is within the limits.
func (s *search) mayRead(c cid.Cid) bool {
	s.reads++
	return c.Defined() && Allowed(c) && len(s.found) < maxInner && s.reads <= maxReads && s.bytes < maxReadBytes
}

// read returns nil if it cannot read the block.
func (s *search) read(ctx context.Context, c cid.Cid) []byte {
	if !s.mayRead(c) {
		return nil
	}
	block, err := s.store.Get(ctx, c)
	if err != nil {
		return nil
	}
	s.bytes += len(block.RawData())
	return block.RawData()
}

func (s *search) add(ctx context.Context, c cid.Cid) {
	if !s.mayRead(c) {
		return
	}
	if has, _ := s.store.Has(ctx, c); has {
		s.found = append(s.found, c.Hash())
	}
}

// parseCid returns cid.Undef for invalid text. It refuses long text, whose decoding takes quadratic time.
func parseCid(text string) (c cid.Cid) {
	if len(text) <= 128 {
		c, _ = cid.Decode(text)
	}
	return c
}

func (s *search) database(ctx context.Context, root []byte) {
	var index struct {
		Format      string
		Log, Access struct {
			Address string
			Heads   []string
		}
	}
	if cbor.Unmarshal(root, &index) != nil || index.Format != orbitDBFormat {
		return
	}
	for _, text := range slices.Concat([]string{index.Log.Address, index.Access.Address}, index.Log.Heads, index.Access.Heads) {
		s.add(ctx, parseCid(strings.TrimPrefix(text, "/orbitdb/")))
	}
}

// site adds the files that have a .cid file beside them, beginning with the latest release.
func (s *search) site(ctx context.Context, root []byte) {
	link, err := decodeNode(root).GetNodeLink(distCatalog)
	if err != nil {
		return
	}
	type release struct {
		Date, Cid string
		Removed   bool
	}
	var catalog struct{ Releases []release }
	data := s.appendFile(ctx, nil, link.Cid)
	const maxValues = 200_000 // a list of empty values would take far more memory than its text
	if bytes.Count(data, []byte(",")) > maxValues || json.Unmarshal(data, &catalog) != nil {
		return
	}
	slices.SortStableFunc(catalog.Releases, func(a, b release) int { return cmp.Compare(a.Date, b.Date) })
	for _, r := range slices.Backward(catalog.Releases) {
		if r.Removed {
			continue
		}
		files := map[string]cid.Cid{}
		for _, link := range decodeNode(s.read(ctx, parseCid(r.Cid))).Links() { // sorted, so a file precedes its .cid
			files[link.Name] = link.Cid
			if name, ok := strings.CutSuffix(link.Name, ".cid"); ok {
				s.add(ctx, files[name])
			}
		}
	}
}

// appendFile appends the content of a UnixFS file without raw leaves.
func (s *search) appendFile(ctx context.Context, content []byte, c cid.Cid) []byte {
	node := decodeNode(s.read(ctx, c))
	if file, err := unixfs.FSNodeFromBytes(node.Data()); err == nil {
		content = append(content, file.Data()...)
	}
	for _, link := range node.Links() {
		content = s.appendFile(ctx, content, link.Cid)
	}
	return content
}

// decodeNode returns an empty node for invalid data.
func decodeNode(data []byte) *merkledag.ProtoNode {
	if len(data) > 0 {
		if node, err := merkledag.DecodeProtobuf(data); err == nil {
			return node
		}
	}
	return new(merkledag.ProtoNode)
}
