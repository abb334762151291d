package dirsync

import (
	"context"
	"fmt"
	"path"
	"strconv"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// A tree has shrunk sharply if it has lost more than half of its entries or bytes, and at least this much.
const (
	leastLostEntries = 3
	leastLostBytes   = 16 << 10
)

// shrunk says how the tree has shrunk sharply from the content at a path, or returns "". Content that is gone has
// nothing to lose, but the tree is in doubt while the content's holders may come back.
func (r *run) shrunk(ctx context.Context, live string) (reason string, _ error) {
	old, err := r.lookUp(ctx, live)
	if size := r.tree.size; old.Size > 2*size && old.Size-size >= leastLostBytes {
		return fmt.Sprintf("the source has shrunk to %s, from %s in %s", humanize.IBytes(size), humanize.IBytes(old.Size), live), nil
	}
	if old.Type == api.EntryDirectory {
		entries := len(r.tree.names) - 1 // without the root
		limit := max(2*entries+1, entries+leastLostEntries)
		var count int
		if count, err = r.countEntries(ctx, old.Cid, limit); count >= limit {
			return fmt.Sprintf("the source has shrunk from the %d or more files and directories of %s to %d", count, live, entries), nil
		}
	}
	if err != nil && r.holdersAreDown(ctx, live) {
		reason = fmt.Sprintf("the source cannot be compared with %s, whose holders do not answer", live)
	}
	return reason, r.passing(err)
}

// holdersAreDown reports whether the pin at a path has a holder that cannot be asked.
func (r *run) holdersAreDown(ctx context.Context, live string) bool {
	root, _, _ := api.ParsePath(live)
	if !root.Defined() {
		return false
	}
	info, _ := r.cluster.Status(ctx, root, false) // without a pin, there is no holder
	return copies.In(info).Unreachable > 0
}

// countEntries counts the files and directories below a directory in the cluster, and may stop at limit. What the
// tree has too is counted here.
func (r *run) countEntries(ctx context.Context, root api.Cid, limit int) (count int, _ error) {
	for pending := []string{"/"}; len(pending) > 0; {
		var batch []string
		pending, batch = takeBatch(pending)
		for parent, err := range r.cluster.SyncLinks(ctx, root, batch) {
			if err != nil || count >= limit {
				return count, err
			}
			for i, link := range parent.Links {
				if link.Name != "" {
					count++
				}
				if shared := r.tree.find(link.Cid.Cid); shared != nil {
					below, err := r.tree.entriesBelow(shared)
					if count += below; err != nil {
						return count, err
					}
				} else if !r.tree.looksLikeLeaf(link) {
					pending = append(pending, path.Join(parent.Position, strconv.Itoa(i)))
				}
			}
		}
	}
	return count, nil
}

// entriesBelow counts the files and directories below a block of the tree.
func (t *tree) entriesBelow(b *block) (int, error) {
	if b == nil || b.leaf {
		return 0, nil
	}
	stored, err := t.spool.read(b.at)
	if err != nil {
		return 0, err
	}
	links, count, err := dagbuild.DirectoryLinks(stored.head)
	for _, link := range links {
		below, err := t.entriesBelow(t.find(link))
		if count += below; err != nil {
			return 0, err
		}
	}
	return count, err
}
