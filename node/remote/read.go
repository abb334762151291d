package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/ipfs/boxo/path"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const (
	// blockTimeout is how long the node may search for a block that it does not have.
	blockTimeout = 10 * time.Second
	// firstTry is how long an external node that is itself a cluster may take to send a block, before it is asked
	// whether it has the block at all.
	firstTry = 300 * time.Millisecond
	// checkStep is the number of blocks between two calls of pace in Check.
	checkStep = 64
)

// errBlockTimeout means that reading a block timed out, so it is unknown whether the node has it.
var errBlockTimeout = errors.New("did not find a block in time")

// LentBlocks yields, in order, those of the wanted blocks that the node has, for transfer to
// another peer.
func (n *Node) LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return contract.EachBlock(ctx, wanted, n.LocalBlock)
}

// LocalBlock reads a block without searching the network. It fails with api.CodeNotFound if the
// block is missing or corrupt, and with api.CodeUnavailable if that is unknown.
func (n *Node) LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error) {
	opts := options{"offline": true}
	if n.transport.cluster.Load() { // offline, it would read from only one of its peers
		opts = nil
		if data, err := n.readBlock(ctx, c, opts, firstTry); !errors.Is(err, errBlockTimeout) {
			return data, err
		}
		if err := n.confirmInCluster(ctx, c); err != nil {
			return nil, err
		}
	}
	data, err := n.readBlock(ctx, c, opts, n.quickTimeout)
	if errors.Is(err, errBlockTimeout) {
		err = api.Errorf(api.CodeUnavailable, "%s did not read block %s within %s", n.name, c, n.quickTimeout).Because(api.ReasonTimeout)
	}
	return data, err
}

// confirmInCluster returns nil if some peer of an external node that is itself a cluster has a block, and
// api.CodeNotFound if all deny it.
func (n *Node) confirmInCluster(ctx context.Context, c cid.Cid) error {
	ctx, cancel := context.WithTimeoutCause(ctx, n.quickTimeout, api.Errorf(api.CodeUnavailable,
		"%s did not say within %s whether it has block %s", n.name, n.quickTimeout, c).Because(api.ReasonTimeout))
	defer cancel()
	request := n.request("block/stat", []string{c.String()}, options{"offline": true}).Header(kuborpc.MembersHeader, "true")
	return n.classify(ctx, "block/stat", request.Exec(ctx, new(struct{})))
}

func (n *Node) loadBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	data, err := n.LocalBlock(ctx, c)
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

// Block reads a block that the node has or can fetch within ten seconds.
func (n *Node) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	return n.readBlock(ctx, c, nil, blockTimeout)
}

func (n *Node) readBlock(parent context.Context, c cid.Cid, opts options, within time.Duration) ([]byte, error) {
	if b, ok := dag.Identity(c); ok {
		return b.RawData(), nil
	}
	ctx, done, err := n.begin(parent, "read "+c.String())
	if err != nil {
		return nil, err
	}
	defer done()
	short, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	data, err := n.getBlock(short, c, opts)
	switch {
	case err != nil && short.Err() != nil && ctx.Err() == nil:
		return nil, api.Errorf(api.CodeNotFound, "%s %w: block %s, timeout %s", n.name, errBlockTimeout, c, within)
	case err != nil:
		return nil, withCause(ctx, err)
	}
	sum, err := c.Prefix().Sum(data)
	if err != nil {
		return nil, fmt.Errorf("verify block %s: %w", c, err)
	}
	if !sum.Equals(c) { // never return bytes that do not match their CID (INV-BYTES)
		if size, err := n.size(ctx, c); err != nil {
			return nil, withCause(ctx, err)
		} else if size > len(data) {
			return nil, n.classify(ctx, "block/get", io.ErrUnexpectedEOF)
		}
		n.logger.Error("corrupt block in the IPFS node; repair it there with 'ipfs repo verify --heal'", "block", c, "node", n.config.URL)
		return nil, api.Errorf(api.CodeNotFound, "block %s is corrupt in %s", c, n.name)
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
func (n *Node) Has(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	ctx, done, err := n.begin(ctx, "look up blocks")
	if err != nil {
		return nil, err
	}
	defer done()
	sizes, err := n.sizes(ctx, cids)
	has := make([]bool, len(cids))
	for i := range sizes {
		has[i] = sizes[i] >= 0
	}
	return has, withCause(ctx, err)
}

func (n *Node) sizes(ctx context.Context, cids []cid.Cid) ([]int, error) {
	out := make([]int, len(cids))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrent)
	for i, c := range cids {
		group.Go(func() (err error) {
			out[i], err = n.size(ctx, c)
			return err
		})
	}
	return out, group.Wait()
}

// size returns the size of a block, or -1 if the node does not have it. If the node is itself a
// cluster, only the contacted peer's blocks count.
func (n *Node) size(ctx context.Context, c cid.Cid) (int, error) {
	if b, ok := dag.Identity(c); ok {
		return len(b.RawData()), nil
	}
	var stat struct{ Size int }
	err := n.quickCall(ctx, "block/stat", []string{c.String()}, options{"offline": true}, &stat)
	if api.CodeOf(err) == api.CodeNotFound {
		return -1, nil
	}
	return stat.Size, err
}

// Below calls visit for each link in the locally stored blocks of roots, until visit returns false.
func (n *Node) Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	ctx, done, err := n.begin(ctx, "list the links of pins")
	if err != nil {
		return err
	}
	defer done()
	read := func(ctx context.Context, c cid.Cid) (blocks.Block, error) {
		block, err := n.loadBlock(ctx, c)
		if api.CodeOf(err) == api.CodeNotFound {
			return nil, nil
		}
		return block, err
	}
	descent := dag.Descent{Read: read, Size: n.size}
	return withCause(ctx, descent.BelowPins(ctx, roots, visit))
}

// Resolve returns the CID of the block in which a path ends.
func (n *Node) Resolve(ctx context.Context, to api.Path) (cid.Cid, error) {
	p, err := path.NewPath(string(to))
	if err != nil {
		return cid.Undef, api.Errorf(api.CodeInvalid, "resolve %s: %w", to, err)
	}
	ctx, done, err := n.begin(ctx, "resolve "+string(to))
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	if at, err := path.NewImmutablePath(p); err == nil && len(at.Segments()) == 2 {
		return at.RootCid(), nil // a bare CID needs no request
	}
	var found struct{ Cid cid.Cid }
	if err := n.call(ctx, "dag/resolve", []string{p.String()}, nil, &found); err != nil {
		if ctx.Err() != nil {
			return cid.Undef, api.Errorf(api.CodeUnavailable, "resolve %s: %w", to, context.Cause(ctx))
		}
		return cid.Undef, err
	}
	return found.Cid, nil
}
