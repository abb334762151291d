package restore

import (
	"context"
	"fmt"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
)

// The limits of a group. All its pins get the same holders.
const (
	groupPins  = 1000
	groupBytes = 64 << 20 // a larger pin is a group of its own
)

// item is a CID with its pins and claims in one batch of the importer.
type item struct {
	cid     api.Cid
	lines   importer.Lines
	options api.PinOptions // satisfy all claims, as far as placement and depth go
	isTree  bool           // it is the MFS of a peer
	sharded bool           // it is sharded in the snapshot
	code    api.Erasure    // of its shards
	extent  archive.Extent
	problem *api.Error // why it will not become complete
	awaited uint64     // its pins and claims that were stored with their content
}

func (it *item) root() archive.Root { return rootOf(it.cid, it.options.Mode) }

// itemsOf returns the pins of a batch by CID, and its other records.
func itemsOf(batch *importer.Lines) (items []*item, others *importer.Lines, _ error) {
	others = &importer.Lines{}
	byCid := map[api.Cid]*item{}
	for line, err := range batch.Split() {
		if err != nil {
			return nil, nil, err
		}
		record := line.Record
		if !record.IsPin() {
			others.AddText(line.Text)
			continue
		}
		options, it := optionsOf(record), byCid[record.Pin.Cid]
		if it == nil {
			it = &item{cid: record.Pin.Cid}
			items, byCid[it.cid] = append(items, it), it
		} else {
			options, _ = api.MergeClaims([]api.Claim{{Options: it.options}, {Options: options}})
		}
		it.isTree = it.isTree || api.Pin{PinOptions: optionsOf(record)}.IsFiles()
		if saved := record.Pin.Sharding; saved != nil {
			it.sharded, it.code = true, saved.Erasure
		}
		options.Name, options.Metadata = "", nil
		it.options = options
		it.lines.AddText(line.Text)
	}
	return items, others, nil
}

func optionsOf(record backup.Record) api.PinOptions {
	if len(record.Claims) > 0 {
		return record.Claims[0].Options
	}
	return record.Pin.PinOptions
}

// group is the pins of one request.
type group struct {
	header   wire.Header
	complete bool // the cluster has their content, so none is sent
	items    []*item
	bytes    uint64
}

// groups divides items by where their content goes, in their order, which is about that of the archive. It
// reports the denied ones, and omits them.
func (r *run) groups(ctx context.Context, items []*item, states map[api.Cid]api.RestoreState) iter.Seq2[*group, error] {
	return func(yield func(*group, error) bool) {
		open := map[string]*group{}
		for _, it := range items {
			state := states[it.cid]
			next := r.groupFor(it, state)
			if !next.complete || r.Progress != nil {
				var err error
				if it.extent, err = r.snapshot.Measure(ctx, it.root()); err != nil {
					yield(nil, fmt.Errorf("measure %s in the archive: %w", it.cid, err))
					return
				}
			}
			if state.Denied || r.denied[string(it.cid.Hash())] {
				r.update(func() { r.done += it.extent.Bytes })
				r.fail(api.RestoreFailure{Cid: it.cid, Reason: api.CodeForbidden,
					Message: "it is on the denylist of the cluster or of the snapshot; to restore it, remove any rule with 'cluster-ctl deny rm', and use --cid"})
				continue
			}
			next.header.Intact = next.header.Single && next.header.Exists && !it.extent.Missing.Defined() && it.extent.Largest <= wire.MaxBlockBytes
			key := fmt.Sprintf("%t %+v", next.complete, next.header)
			g := open[key]
			if g != nil && (g.header.Single || len(g.items) == groupPins || !g.complete && g.bytes+it.extent.Bytes > groupBytes) {
				if !yield(g, nil) {
					return
				}
				g = nil
			}
			if g == nil {
				g, open[key] = next, next
			}
			g.items, g.bytes = append(g.items, it), g.bytes+it.extent.Bytes
		}
		for _, g := range open {
			if !yield(g, nil) {
				return
			}
		}
	}
}

// groupFor returns an empty group for an item. A pin that was named is sent even if it seems complete,
// because its holders may not have noticed a loss.
func (r *run) groupFor(it *item, state api.RestoreState) *group {
	o := it.options
	hasCopy := state.Copies > 0 && state.Mode.Covers(o.Mode)
	if hasCopy && len(r.Cids) == 0 {
		return &group{complete: true}
	}
	placement := ops.RestorePlacement{Min: o.ReplicationFactorMin, Max: o.ReplicationFactorMax,
		Require: o.Require, Avoid: o.Avoid, SpreadBy: o.SpreadBy, Holders: state.Holders}
	if o.Mode.MaxDepth() > 0 {
		placement.Mode = o.Mode
	}
	// An existing pin without holders is sharded or on every peer.
	maybeSharded := it.sharded || state.Mode != "" && len(state.Holders) == 0 && o.ReplicationFactorMin != api.Everywhere
	return &group{header: wire.Header{RestorePlacement: placement, Exists: state.Mode != "", Verify: hasCopy,
		Single: maybeSharded && o.Mode.MaxDepth() < 0}}
}

func (g *group) lines() *importer.Lines {
	var text []byte
	for _, it := range g.items {
		text = append(text, it.lines.Text()...)
	}
	return importer.LinesOf(text)
}

func rootsOf(items []*item) []archive.Root {
	roots := make([]archive.Root, len(items))
	for i, it := range items {
		roots[i] = it.root()
	}
	return roots
}
