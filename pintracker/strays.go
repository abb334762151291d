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

// strays finds pins that the cluster has made in the node and that have no record: those
// of a peer whose records were lost, or whose repository another peer has taken over.
// Nobody would ever let go of them. It looks once for each repository.
type strays struct {
	ledger  *ledger
	node    Strays
	current func(context.Context) error
	logger  *slog.Logger
}

func (s *strays) run(ctx context.Context) error {
	if s.node == nil {
		return nil
	}
	records := s.ledger.store
	repository, err := records.Text(store.Repository)
	if err != nil {
		return err
	}
	looked, err := records.Text(store.Strays)
	if err != nil || looked == repository {
		return err
	}
	// A new peer knows no pins yet, and everything would look like a stray.
	for err := s.current(ctx); err != nil; err = s.current(ctx) {
		if !backoff.Sleep(ctx, lookAgain) {
			return nil
		}
	}
	for {
		found, failed, err := s.find(ctx)
		switch {
		case err != nil || ctx.Err() != nil:
			return err
		case failed != nil:
			s.logger.Warn("the pins of the IPFS node cannot be listed", "err", failed, "next_try", lookAgain)
			if !backoff.Sleep(ctx, lookAgain) {
				return nil
			}
			continue
		case found > 0:
			s.logger.Warn("the IPFS node has pins of the cluster that this peer knew nothing of. What others hold goes when they have it; "+
				"what the cluster does not keep is listed by 'cluster-ctl ipfs pins' from now on", "pins", found)
		}
		return records.SetText(store.Strays, repository, true)
	}
}

// find goes through the node's pins. It failed if the node did.
func (s *strays) find(ctx context.Context) (found int, failed, err error) {
	page := make([]cid.Cid, 0, chunk)
	for c, failed := range s.node.ClusterPins(ctx) {
		if failed != nil {
			return found, failed, nil
		}
		if page = append(page, c); len(page) < chunk {
			continue
		}
		n, err := s.record(page)
		if found += n; err != nil || ctx.Err() != nil {
			return found, nil, err
		}
		page = page[:0]
	}
	n, err := s.record(page)
	return found + n, nil, err
}

// record queues those for an unpin that have no record and that nobody asks this peer for.
func (s *strays) record(cids []cid.Cid) (found int, err error) {
	l := s.ledger
	err = l.change(func(b *store.Batch) error {
		for _, c := range cids {
			key := c.KeyString()
			_, known, err := l.store.Get(key)
			if err != nil {
				return err
			}
			if known {
				continue
			}
			if _, wanted, err := l.wanted(key); err != nil {
				return err
			} else if wanted {
				continue // the diff is about to find it
			}
			found++
			stray := record.Stray(l.clock.tick())
			if err := b.Put(key, nil, &stray); err != nil {
				return err
			}
		}
		return nil
	})
	l.toUnpin.wake()
	return found, err
}

// letGo has the node unpin what the pinset no longer asks for. What it never asked for,
// as far as this peer knows, is left to the node's user: it may be the only trace of a
// pinset that was lost.
func (u *unpinner) letGo(ctx context.Context, ops []*op) error {
	if err := u.allowed(ctx); err != nil {
		return err
	}
	var gone, left []cid.Cid
	for _, o := range ops {
		c, err := castKey(o.cid)
		if err != nil {
			return err
		}
		if o.rec.IsStray() && o.pin.Revision == 0 {
			left = append(left, c)
		} else {
			gone = append(gone, c)
		}
	}
	if len(left) > 0 && u.strays != nil {
		if err := u.strays.LeaveToUser(ctx, left); err != nil {
			return fmt.Errorf("leave pins to the IPFS node's user: %w", err)
		}
	}
	return u.node.Unpin(ctx, gone)
}
