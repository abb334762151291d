package pintracker

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// orphanScanner finds cluster pins in the node that have no record and so would never be unpinned.
// They appear when a peer loses its status store or takes over another peer's repository, or an
// older copy of its own. Nothing marks the last case, so it scans after every start.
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
	// On a new peer with an empty pinset, every pin would look like an orphan.
	for err := s.current(ctx); err != nil; err = s.current(ctx) {
		if !backoff.Sleep(ctx, nodePollInterval) {
			return nil
		}
	}
	for {
		found, nodeErr, err := s.scan(ctx)
		switch {
		case err != nil || ctx.Err() != nil:
			return err
		case nodeErr != nil:
			worker.Report(ctx, fmt.Errorf("list the pins of the IPFS node: %w", nodeErr))
			s.logger.Warn("cannot list the pins of the IPFS node", "err", nodeErr, "next_try", nodePollInterval)
			if !backoff.Sleep(ctx, nodePollInterval) {
				return nil
			}
			continue
		case found > 0:
			s.logger.Warn("found cluster pins in the IPFS node that this peer has no record of; "+
				"those allocated to other peers are unpinned once these have them, and "+
				"those not in the pinset become user pins, listed by 'cluster-ctl ipfs pins'", "pins", found)
		}
		worker.Report(ctx, nil)
		return nil
	}
}

// scan queues the orphans among the node's pins. nodeErr is an error of the node, which can be
// retried; err is fatal.
func (s *orphanScanner) scan(ctx context.Context) (found int, nodeErr, err error) {
	page := make([]cid.Cid, 0, chunkSize)
	for c, nodeErr := range s.node.ClusterPins(ctx) {
		if nodeErr != nil {
			return found, nodeErr, nil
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
	r := s.reconciler
	err = r.update(func(b *store.Batch) error {
		for _, c := range cids {
			key := c.KeyString()
			_, known, err := r.store.Get(key)
			if err != nil {
				return err
			}
			if known {
				continue
			}
			if _, wanted, err := r.desired(key); err != nil {
				return err
			} else if wanted {
				continue // allocated to this peer; the full diff will create its record
			}
			found++
			orphan := record.Orphan(r.clock.tick())
			if err := b.Put(key, nil, &orphan); err != nil {
				return err
			}
		}
		return nil
	})
	r.toUnpin.wake()
	return found, err
}
