package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/path"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const (
	// blockWait is how long the node has to find a block that it does not have.
	blockWait = 10 * time.Second
	// clusterWait is how long a cluster has to bring one from another of its peers. After
	// one that it has not it is given less: there may be many.
	clusterWait, clusterWaitLess = 3 * time.Second, 300 * time.Millisecond
	// checkStep is at how many blocks Check looks between two calls of pace.
	checkStep = 64
)

// errSlow is why it is not known whether a block is there.
var errSlow = errors.New("has not found a block in time")

// looking at what the node has.
type looking struct {
	*link
	pins   *pinning
	missed *atomic.Int64 // when a cluster did not have a block, in Unix nanoseconds
}

// LentBlocks is LocalBlock of each.
func (l *looking) LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return contract.EachBlock(ctx, wanted, l.LocalBlock)
}

// LocalBlock reads one block of the node alone. The error is not_found when it is not
// there, or damaged.
func (l *looking) LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error) {
	if !l.road.cluster.Load() {
		return l.read(ctx, c, options{"offline": true}, l.patient)
	}
	wait := clusterWait
	if time.Since(time.Unix(0, l.missed.Load())) < 2*clusterWait {
		wait = clusterWaitLess
	}
	data, err := l.read(ctx, c, nil, wait)
	// One that was given less may have it, and is given more again after a while.
	if api.CodeOf(err) == api.CodeNotFound && (wait == clusterWait || !errors.Is(err, errSlow)) {
		l.missed.Store(time.Now().UnixNano())
	}
	return data, err
}

// Block reads one block that the node has, or finds in time.
func (l *looking) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	return l.read(ctx, c, nil, blockWait)
}

func (l *looking) read(parent context.Context, c cid.Cid, with options, within time.Duration) ([]byte, error) {
	if b, ok := dag.Identity(c); ok {
		return b.RawData(), nil
	}
	ctx, done, err := l.begin(parent, "read "+c.String())
	if err != nil {
		return nil, err
	}
	defer done()
	short, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	data, err := l.get(short, c, with)
	switch {
	case err != nil && short.Err() != nil && ctx.Err() == nil:
		return nil, api.Errorf(api.CodeNotFound, "%s %w: block %s, %s", l.name, errSlow, c, within)
	case err != nil:
		return nil, ended(ctx, err)
	}
	sum, err := c.Prefix().Sum(data)
	if err != nil {
		return nil, fmt.Errorf("compare block %s: %w", c, err)
	}
	if !sum.Equals(c) { // INV-BYTES
		if size, err := l.size(ctx, c); err != nil {
			return nil, ended(ctx, err)
		} else if size > len(data) {
			return nil, l.coded(ctx, "block/get", io.ErrUnexpectedEOF)
		}
		l.logger.Error("a block is damaged in the IPFS node; mend it there, with 'ipfs repo verify --heal'", "block", c, "node", l.config.URL)
		return nil, api.Errorf(api.CodeNotFound, "block %s is damaged in %s", c, l.name)
	}
	return data, nil
}

// get reads a block's bytes as they come.
func (c *client) get(ctx context.Context, block cid.Cid, with options) ([]byte, error) {
	answer, err := c.request("block/get", []string{block.String()}, with).Send(ctx)
	if err == nil && answer.Error != nil {
		err = answer.Error
	}
	if err != nil {
		return nil, c.coded(ctx, "block/get", err)
	}
	defer func() { _ = answer.Cancel() }() // it was read
	data, err := io.ReadAll(answer.Output)
	return data, c.coded(ctx, "block/get", err)
}

// Has says which of some blocks are there.
func (l *looking) Has(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	ctx, done, err := l.begin(ctx, "look for blocks")
	if err != nil {
		return nil, err
	}
	defer done()
	sizes, err := l.sizes(ctx, cids)
	has := make([]bool, len(cids))
	for i := range sizes {
		has[i] = sizes[i] >= 0
	}
	return has, ended(ctx, err)
}

func (l *looking) sizes(ctx context.Context, cids []cid.Cid) ([]int, error) {
	out := make([]int, len(cids))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for i, c := range cids {
		group.Go(func() (err error) {
			out[i], err = l.size(ctx, c)
			return err
		})
	}
	return out, group.Wait()
}

// size is that of a block, negative if it is not there. A cluster's other peers are not
// asked.
func (l *looking) size(ctx context.Context, c cid.Cid) (int, error) {
	if b, ok := dag.Identity(c); ok {
		return len(b.RawData()), nil
	}
	var stat struct{ Size int }
	err := l.ask(ctx, "block/stat", []string{c.String()}, options{"offline": true}, &stat)
	if api.CodeOf(err) == api.CodeNotFound {
		return -1, nil
	}
	return stat.Size, err
}

// Below calls visit with what some pins keep below their roots, as far as it is there.
func (l *looking) Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	ctx, done, err := l.begin(ctx, "look below pins")
	if err != nil {
		return err
	}
	defer done()
	read := func(ctx context.Context, c cid.Cid) (blocks.Block, error) {
		data, err := l.LocalBlock(ctx, c)
		if api.CodeOf(err) == api.CodeNotFound {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		return blocks.NewBlockWithCid(data, c)
	}
	descent := dag.Descent{Read: read, Size: l.size}
	for pin, err := range roots {
		if err != nil {
			return err
		}
		more, err := descent.Below(ctx, pin.Cid.Cid, pin.Mode.MaxDepth(), func(c cid.Cid) bool { return visit(pin.Cid.Cid, c) })
		if err != nil || !more {
			return ended(ctx, err)
		}
	}
	return nil
}

// Check returns the first block of a pin that the node does not have. The node walks the
// DAG; see checkDAG. A cluster looks after its pins itself, and says whether it has
// all of one.
func (l *looking) Check(ctx context.Context, pin api.Pin, from uint64, pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error) {
	c := pin.Cid.Cid
	if pin.Mode.MaxDepth() > 0 {
		return cid.Undef, lacking(contract.KeepLevels)
	}
	if _, err := dag.NewWalk(c, pin.Mode.MaxDepth()); err != nil {
		return cid.Undef, err
	}
	ctx, done, err := l.begin(ctx, "check "+c.String())
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	if pace == nil {
		pace = func(context.Context, int, uint64) error { return nil }
	}
	if l.road.cluster.Load() {
		whole, err := l.wholeInCluster(ctx, c)
		if err == nil && !whole {
			return c, nil
		}
		return cid.Undef, ended(ctx, err)
	}
	if pin.Mode == api.ModeDirect || dag.Nothing(c) { // dag/stat cannot encode its summary of 0 bytes
		size, err := l.size(ctx, c)
		if err == nil && size < 0 {
			return c, nil
		}
		if err == nil && from == 0 {
			err = pace(ctx, 1, uint64(size))
		}
		return cid.Undef, ended(ctx, err)
	}
	missing, err = l.checkDAG(ctx, c, &pacer{pace: pace, from: from})
	return missing, ended(ctx, err)
}

// wholeInCluster says whether a cluster has a pin and its blocks: it keeps pins whose
// blocks are lost.
func (l *looking) wholeInCluster(ctx context.Context, c cid.Cid) (bool, error) {
	root, err := l.pins.rootOf(ctx, c)
	if err != nil || !root.Defined() {
		return false, err
	}
	broken, err := l.pins.survey.isBroken(ctx, root)
	return err == nil && !broken, err
}

// Complete is Check without a pace.
func (l *looking) Complete(ctx context.Context, pin api.Pin) (complete bool, missing cid.Cid, err error) {
	missing, err = l.Check(ctx, pin, 0, nil)
	return err == nil && !missing.Defined(), missing, err
}

// Resolve follows a path to the CID of the block that it ends in.
func (l *looking) Resolve(ctx context.Context, to api.Path) (cid.Cid, error) {
	p, err := path.NewPath(string(to))
	if err != nil {
		return cid.Undef, api.Errorf(api.CodeInvalid, "resolve %s: %w", to, err)
	}
	ctx, done, err := l.begin(ctx, "resolve "+string(to))
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	if at, err := path.NewImmutablePath(p); err == nil && len(at.Segments()) == 2 {
		return at.RootCid(), nil // it says so itself
	}
	var found struct{ Cid cid.Cid }
	if err := l.call(ctx, "dag/resolve", []string{p.String()}, nil, &found); err != nil {
		if ctx.Err() != nil {
			return cid.Undef, api.Errorf(api.CodeUnavailable, "resolve %s: %w", to, context.Cause(ctx))
		}
		return cid.Undef, err
	}
	return found.Cid, nil
}
