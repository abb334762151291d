package pintracker

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// orphanScanner finds cluster pins in the node that have no record and so would never be unpinned.
// They appear when a peer loses its status store or takes over another peer's repository. Each
// repository is scanned once.
type orphanScanner struct {
	reconciler *reconciler
	node       Strays
	current    func(context.Context) error
	logger     *slog.Logger
}

func (s *orphanScanner) run(ctx context.Context) error {
	if s.node == nil {
		return nil
	}
	records := s.reconciler.store
	repository, err := records.Meta(store.MetaRepoID)
	if err != nil {
		return err
	}
	scanned, err := records.Meta(store.MetaOrphanScan)
	if err != nil || scanned == repository {
		return err
	}
	// On a new peer with an empty pinset, every pin would look like an orphan.
	for err := s.current(ctx); err != nil; err = s.current(ctx) {
		if !backoff.Sleep(ctx, nodePollInterval) {
			return nil
		}
	}
	for {
		found, failed, err := s.scan(ctx)
		switch {
		case err != nil || ctx.Err() != nil:
			return err
		case failed != nil:
			s.logger.Warn("cannot list the pins of the IPFS node", "err", failed, "next_try", nodePollInterval)
			if !backoff.Sleep(ctx, nodePollInterval) {
				return nil
			}
			continue
		case found > 0:
			s.logger.Warn("found cluster pins in the IPFS node that this peer has no record of; "+
				"those allocated to other peers are unpinned once these have them, and ", "pins", found)
		}
		return records.SetMeta(store.MetaOrphanScan, repository, true)
	}
}

// scan queues the orphans among the node's pins. nodeErr is an error of the node, which can be
// retried; err is fatal.
func (s *orphanScanner) scan(ctx context.Context) (found int, failed, err error) {
	page := make([]cid.Cid, 0, chunkSize)
	for c, failed := range s.node.ClusterPins(ctx) {
		if failed != nil {
			return found, failed, nil
		}
		if page = append(page, c); len(page) < chunkSize {
			continue
		}
		n, err := s.queueOrphans(page)
		if found += n; err != nil || ctx.Err() != nil {
			return found, nil, err
		}
		page = page[:0]
	}
	n, err := s.queueOrphans(page)
	return found + n, nil, err
}

// queueOrphans queues an unpin for each CID that has no record and is not allocated to this peer.
func (s *orphanScanner) queueOrphans(cids []cid.Cid) (found int, err error) {
	l := s.reconciler
	err = l.update(func(b *store.Batch) error {
		for _, c := range cids {
			key := c.KeyString()
			_, known, err := l.store.Get(key)
			if err != nil {
				return err
			}
			if known {
				continue
			}
			if _, wanted, err := l.desired(key); err != nil {
				return err
			} else if wanted {
				continue // the diff will create its record
			}
			found++
			orphan := record.Orphan(l.clock.tick())
			if err := b.Put(key, nil, &orphan); err != nil {
				return err
			}
		}
		return nil
	})
	l.toUnpin.wake()
	return found, err
}

// unpinInNode unpins ops in the node. An orphan pin that the pinset does not know becomes a user
// pin instead, because it may be the only trace of a lost pinset.
func (u *unpinner) unpinInNode(ctx context.Context, ops []*op) error {
	if err := u.mayUnpin(ctx); err != nil {
		return err
	}
	var gone, left []cid.Cid
	for _, o := range ops {
		c, err := keyToCID(o.cid)
		if err != nil {
			return err
		}
		if o.rec.IsOrphan() && o.pin.Revision == 0 {
			left = append(left, c)
		} else {
			gone = append(gone, c)
		}
	}
	if len(left) > 0 && u.orphans != nil {
		if err := u.orphans.LeaveToUser(ctx, left); err != nil {
			return fmt.Errorf("convert orphan pins to user pins: %w", err)
		}
	}
	return u.node.Unpin(ctx, gone)
}
