package archive

import (
	"context"
	"iter"
	"slices"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	fetchers    = 4   // concurrent requests; each fills its own packs, which keeps the blocks of a file together
	batchBlocks = 128 // blocks per request
)

// need is a step of a pin.
type need struct {
	step
	pin cid.Cid
}

// batch is one request to the cluster, and then its outcome.
type batch struct {
	wanted      []api.WantedBlock
	stored      []location
	unreachable []api.WantedBlock
}

// copier walks all pins at once, and copies the blocks that the catalog lacks. One goroutine walks; the
// fetchers only receive and upload.
type copier struct {
	*session
	source   Source
	snapshot *api.BackupSnapshot
	report   func(Progress)

	stack    []need
	followed stepSet
	waiting  map[string][]need // by the key of each requested block
	pins     uint64
}

func newCopier(s *session, source Source, snapshot *api.BackupSnapshot, report func(Progress)) *copier {
	if report == nil {
		report = func(Progress) {}
	}
	return &copier{session: s, source: source, snapshot: snapshot, report: report, followed: stepSet{}, waiting: map[string][]need{}}
}

// run returns once every block that the cluster supplied is in the target.
func (c *copier) run(ctx context.Context, pins iter.Seq2[Pin, error]) error {
	requests, results := make(chan *batch), make(chan *batch, fetchers)
	group, ctx := errgroup.WithContext(ctx)
	for range fetchers {
		group.Go(func() error { return c.serve(ctx, requests, results) })
	}
	group.Go(func() error {
		nextPin, stop := iter.Pull2(pins)
		defer stop()
		if err := c.dispatch(ctx, nextPin, requests, results); err != nil {
			return err
		}
		close(requests)
		return nil
	})
	return group.Wait()
}

// dispatch hands out batches until no block is left to request or to wait for.
func (c *copier) dispatch(ctx context.Context, nextPin func() (Pin, error, bool), requests chan<- *batch, results <-chan *batch) error {
	next, running := &batch{}, 0
	for {
		if err := c.fill(ctx, next, nextPin); err != nil {
			return err
		}
		c.report(Progress{Pins: c.pins, Bytes: c.snapshot.NewBytes})
		offer := requests
		if len(next.wanted) == 0 {
			if offer = nil; running == 0 {
				return nil
			}
		}
		select {
		case offer <- next:
			next, running = &batch{}, running+1
		case done := <-results:
			running--
			if err := c.finish(done); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// fill walks on until the batch is full, or until everything else waits for a requested block.
func (c *copier) fill(ctx context.Context, b *batch, nextPin func() (Pin, error, bool)) error {
	for len(b.wanted) < batchBlocks && ctx.Err() == nil {
		if len(c.stack) == 0 {
			pin, err, more := nextPin()
			if err != nil || !more {
				return err
			}
			if c.pins++; c.pins%4096 == 0 {
				c.report(Progress{Pins: c.pins, Bytes: c.snapshot.NewBytes})
			}
			c.stack = append(c.stack, need{pin.root().step(), pin.Cid.Cid})
		}
		n := c.stack[len(c.stack)-1]
		c.stack = c.stack[:len(c.stack)-1]
		key := string(blockKey(n.cid))
		if others, requested := c.waiting[key]; requested {
			if !slices.ContainsFunc(others, func(other need) bool { return other.levels == n.levels }) {
				c.waiting[key] = append(others, n)
			}
			continue
		}
		at, found, err := c.catalog.locate(n.cid)
		if err == nil && found {
			err = c.follow(n, at)
		} else if err == nil {
			c.waiting[key] = []need{n}
			b.wanted = append(b.wanted, api.WantedBlock{Cid: api.NewCid(n.cid), Pin: api.NewCid(n.pin)})
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// follow schedules the links of a block, once. Roots are not remembered, because there may be millions.
func (c *copier) follow(n need, at location) error {
	if !n.descends(at.entry) || n.cid != n.pin && !c.followed.add(n.step, at) {
		return nil
	}
	below, err := n.below(at.entry)
	for _, link := range below {
		c.stack = append(c.stack, need{link, n.pin})
	}
	return err
}

// finish continues the walk below the blocks of a batch.
func (c *copier) finish(b *batch) error {
	for _, at := range slices.Backward(b.stored) {
		c.snapshot.NewBlocks++
		c.snapshot.NewBytes += uint64(at.size)
		for _, n := range c.waiting[string(blockKey(at.cid))] {
			if err := c.follow(n, at); err != nil {
				return err
			}
		}
	}
	for _, want := range b.wanted {
		delete(c.waiting, string(blockKey(want.Cid.Cid)))
	}
	c.snapshot.Unreachable += uint64(len(b.unreachable))
	return nil
}

// serve is a fetcher. It uploads only between requests, so that a slow target does not stall a response.
func (c *copier) serve(ctx context.Context, requests <-chan *batch, results chan<- *batch) error {
	pack, err := c.newPackWriter()
	if err != nil {
		return err
	}
	defer pack.close()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case b, more := <-requests:
			if !more {
				return c.upload(ctx, pack)
			}
			if err := c.receive(ctx, b, pack); err != nil {
				return err
			}
			select {
			case results <- b:
			case <-ctx.Done():
			}
		}
		if pack.full() {
			if err := c.upload(ctx, pack); err != nil {
				return err
			}
		}
	}
}

func (c *copier) upload(ctx context.Context, pack *packWriter) error {
	if pack.blocks == 0 {
		return nil
	}
	if err := c.lock.check(); err != nil {
		return err
	}
	id, size, err := pack.upload(ctx)
	if err != nil {
		return err
	}
	return c.catalog.commit(id, packInfo{size: size, indexed: true})
}

// receive adds the blocks of a batch to a pack and to the catalog. It asks twice for those whose holder did not answer.
func (c *copier) receive(ctx context.Context, b *batch, pack *packWriter) error {
	err := c.request(ctx, b, b.wanted, pack)
	if again := b.unreachable; err == nil && len(again) > 0 {
		b.unreachable = nil
		err = c.request(ctx, b, again, pack)
	}
	if err != nil {
		return err
	}
	return c.catalog.addBlocks(b.stored)
}

func (c *copier) request(ctx context.Context, b *batch, open []api.WantedBlock, pack *packWriter) error {
	return retry(ctx, func(ctx context.Context, alive func()) error {
		asked, answered := open, make([]bool, len(open))
		defer func() { open = unanswered(asked, answered) }()
		for block, err := range c.source.BackupBlocks(ctx, asked) {
			if err != nil {
				return err
			}
			alive()
			if block.Wanted < 0 || block.Wanted >= len(asked) || answered[block.Wanted] {
				return api.Errorf(api.CodeInternal, "the cluster sent a block that was not requested")
			}
			if err := b.accept(asked[block.Wanted], block, pack); err != nil {
				return err
			}
			answered[block.Wanted] = true
		}
		if slices.Contains(answered, false) {
			return api.Errorf(api.CodeUnavailable, "the cluster's response was cut off")
		}
		return nil
	})
}

func unanswered(asked []api.WantedBlock, answered []bool) (open []api.WantedBlock) {
	for i, want := range asked {
		if !answered[i] {
			open = append(open, want)
		}
	}
	return open
}

func (b *batch) accept(want api.WantedBlock, block api.SuppliedBlock, pack *packWriter) error {
	id := want.Cid.Cid
	switch {
	case block.Missing == api.CodeNotFound:
		return nil
	case block.Missing != "" || len(block.Data) > maxBlockBytes:
		b.unreachable = append(b.unreachable, want)
		return nil
	case !matches(id, block.Data):
		return api.Errorf(api.CodeUnavailable, "block %s arrived corrupt; check the memory of this machine and of the peer", id)
	}
	at, err := pack.add(describe(id, block.Data), block.Data)
	b.stored = append(b.stored, at)
	return err
}
