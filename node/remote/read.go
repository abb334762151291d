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
	// blockTimeout is how long the node may search for a block that it does not have.
	blockTimeout = 10 * time.Second
	// clusterTimeout is how long a cluster may take to get a block from another of its peers. After a
	// miss it gets clusterShortTimeout for a while, since more misses are likely.
	clusterTimeout, clusterShortTimeout = 3 * time.Second, 300 * time.Millisecond
	// checkStep is the number of blocks between two calls of pace in Check.
	checkStep = 64
)

// errBlockTimeout means that it is unknown whether the node has a block.
var errBlockTimeout = errors.New("did not find a block in time")

type looking struct {
	*conn
	pins     *pinning
	lastMiss *atomic.Int64 // time of a cluster's last block miss, in Unix nanoseconds
}

// LentBlocks yields the wanted blocks that the node has, using LocalBlock.
func (l *looking) LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return contract.EachBlock(ctx, wanted, l.LocalBlock)
}

// LocalBlock reads a block without searching the network. It fails with api.CodeNotFound if the
// block is missing or corrupt.
func (l *looking) LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error) {
	if !l.transport.cluster.Load() {
		return l.readBlock(ctx, c, options{"offline": true}, l.quickTimeout)
	}
	wait := clusterTimeout
	if time.Since(time.Unix(0, l.lastMiss.Load())) < 2*clusterTimeout {
		wait = clusterShortTimeout
	}
	data, err := l.readBlock(ctx, c, nil, wait)
	// A short timeout proves nothing, so it must not prolong the period of short timeouts.
	if api.CodeOf(err) == api.CodeNotFound && (wait == clusterTimeout || !errors.Is(err, errBlockTimeout)) {
		l.lastMiss.Store(time.Now().UnixNano())
	}
	return data, err
}

// Block reads a block that the node has or can fetch within ten seconds.
func (l *looking) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	return l.readBlock(ctx, c, nil, blockTimeout)
}

func (l *looking) readBlock(parent context.Context, c cid.Cid, opts options, within time.Duration) ([]byte, error) {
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
	data, err := l.getBlock(short, c, opts)
	switch {
	case err != nil && short.Err() != nil && ctx.Err() == nil:
		return nil, api.Errorf(api.CodeNotFound, "%s %w: block %s, timeout %s", l.name, errBlockTimeout, c, within)
	case err != nil:
		return nil, withCause(ctx, err)
	}
	sum, err := c.Prefix().Sum(data)
	if err != nil {
		return nil, fmt.Errorf("verify block %s: %w", c, err)
	}
	if !sum.Equals(c) { // INV-BYTES
		if size, err := l.size(ctx, c); err != nil {
			return nil, withCause(ctx, err)
		} else if size > len(data) {
			return nil, l.classify(ctx, "block/get", io.ErrUnexpectedEOF)
		}
		l.logger.Error("corrupt block in the IPFS node; repair it there with 'ipfs repo verify --heal'", "block", c, "node", l.config.URL)
		return nil, api.Errorf(api.CodeNotFound, "block %s is corrupt in %s", c, l.name)
	}
	return data, nil
}

// getBlock downloads a block without verifying it.
func (c *client) getBlock(ctx context.Context, block cid.Cid, opts options) ([]byte, error) {
	resp, err := c.request("block/get", []string{block.String()}, opts).Send(ctx)
	if err == nil && resp.Error != nil {
		err = resp.Error
	}
	if err != nil {
		return nil, c.classify(ctx, "block/get", err)
	}
	defer func() { _ = resp.Cancel() }() // already read
	data, err := io.ReadAll(resp.Output)
	return data, c.classify(ctx, "block/get", err)
}

// Has reports for each CID whether the node has the block.
func (l *looking) Has(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	ctx, done, err := l.begin(ctx, "look up blocks")
	if err != nil {
		return nil, err
	}
	defer done()
	sizes, err := l.sizes(ctx, cids)
	has := make([]bool, len(cids))
	for i := range sizes {
		has[i] = sizes[i] >= 0
	}
	return has, withCause(ctx, err)
}

func (l *looking) sizes(ctx context.Context, cids []cid.Cid) ([]int, error) {
	out := make([]int, len(cids))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrent)
	for i, c := range cids {
		group.Go(func() (err error) {
			out[i], err = l.size(ctx, c)
			return err
		})
	}
	return out, group.Wait()
}

// size returns the size of a block, or -1 if the node does not have it. A cluster does not query
// its other peers.
func (l *looking) size(ctx context.Context, c cid.Cid) (int, error) {
	if b, ok := dag.Identity(c); ok {
		return len(b.RawData()), nil
	}
	var stat struct{ Size int }
	err := l.quickCall(ctx, "block/stat", []string{c.String()}, options{"offline": true}, &stat)
	if api.CodeOf(err) == api.CodeNotFound {
		return -1, nil
	}
	return stat.Size, err
}

// Below calls visit for each link in the locally stored blocks of roots, until visit returns false.
func (l *looking) Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	ctx, done, err := l.begin(ctx, "list the links of pins")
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
			return withCause(ctx, err)
		}
	}
	return nil
}

// Check returns the first block of a pin that the node does not have, or cid.Undef. Kubo walks the
// DAG itself. A cluster verifies its own pins and reports only whether one is complete; if it is
// not, Check returns the root.
func (l *looking) Check(ctx context.Context, pin api.Pin, from uint64, pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error) {
	c := pin.Cid.Cid
	if pin.Mode.MaxDepth() > 0 {
		return cid.Undef, unsupported(contract.KeepLevels)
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
	if l.transport.cluster.Load() {
		complete, err := l.completeInCluster(ctx, c)
		if err == nil && !complete {
			return c, nil
		}
		return cid.Undef, withCause(ctx, err)
	}
	if pin.Mode == api.ModeDirect || dag.Nothing(c) { // dag/stat cannot encode its summary of 0 bytes
		size, err := l.size(ctx, c)
		if err == nil && size < 0 {
			return c, nil
		}
		if err == nil && from == 0 {
			err = pace(ctx, 1, uint64(size))
		}
		return cid.Undef, withCause(ctx, err)
	}
	missing, err = l.checkDAG(ctx, c, &pacer{pace: pace, from: from})
	return missing, withCause(ctx, err)
}

// completeInCluster reports whether a cluster has both the pin and its blocks. A cluster keeps a
// pin whose blocks are lost.
func (l *looking) completeInCluster(ctx context.Context, c cid.Cid) (bool, error) {
	root, err := l.pins.rootOf(ctx, c)
	if err != nil || !root.Defined() {
		return false, err
	}
	broken, err := l.pins.survey.isBroken(ctx, root)
	return err == nil && !broken, err
}

// Complete is like Check without rate limiting.
func (l *looking) Complete(ctx context.Context, pin api.Pin) (complete bool, missing cid.Cid, err error) {
	missing, err = l.Check(ctx, pin, 0, nil)
	return err == nil && !missing.Defined(), missing, err
}

// Resolve returns the CID of the block in which a path ends.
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
		return at.RootCid(), nil // a bare CID needs no request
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
