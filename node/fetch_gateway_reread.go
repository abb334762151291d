package node

import (
	"cmp"
	"context"
	"math"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
)

// recheckBytes is how many bytes of local blocks a reread passes before it checks whether the pin is complete.
const recheckBytes = 1 << 20

// gatewayReread follows the CAR of the entire pin with a walk of its own, and stores the blocks that the node
// lacks. As with Prefetch, the traversal of the fetch finds them in the store afterwards.
type gatewayReread struct {
	*gatewayTransfer
	car    *peerfetch.Reread
	order  *dag.Walk
	lacked map[string]bool // by multihash: f.missing at the start, which includes corrupt blocks
	passed int             // bytes of local blocks since the traversal last ran
}

// planReread returns nil unless the CAR of the entire pin is the best way to the missing blocks.
func (t *gatewayTransfer) planReread() *peerfetch.Reread {
	_, local := t.totals()
	if t.base != nil { // the totals omit what is shared with it
		local = math.MaxUint64
	}
	return t.gateways.Reread(len(t.missing), local)
}

// reread returns errStayAtGateways when the CAR has no more to give.
func (t *gatewayTransfer) reread(ctx context.Context, car *peerfetch.Reread) error {
	order, err := dag.NewWalk(t.root, -1)
	if err != nil {
		return err
	}
	order.Decoders, order.Scratch, order.Pending = t.walk.Decoders, t.walk.Scratch, t.node.pendingLinks.Lease(t.gateways.Namespace())
	defer order.Pending.Close()
	defer order.Close()
	r := &gatewayReread{gatewayTransfer: t, car: car, order: order, lacked: map[string]bool{}}
	for _, c := range t.missing {
		r.lacked[dag.Key(c)] = true
	}
	for c, ok := order.Next(); ok && len(t.missing) > 0; c, ok = order.Next() {
		visited, err := r.step(ctx, c)
		if err == nil && car.Down() {
			return errLeaveGateways
		}
		if err != nil || !visited {
			return cmp.Or(err, errStayAtGateways)
		}
	}
	return errStayAtGateways
}

// step visits the next block of the CAR, and reports whether there was one.
func (r *gatewayReread) step(ctx context.Context, c cid.Cid) (bool, error) {
	if _, inline := dag.Identity(c); inline || r.car.Passed(c) {
		if err := r.write(ctx); err != nil {
			return false, err
		}
		return r.open.visitLocal(ctx, r.order, c)
	}
	size, err := r.open.blockSize(ctx, c)
	known := size >= 0 && !r.lacked[dag.Key(c)]
	if err == nil && !known {
		_, err = r.requestQuota(ctx)
	}
	if err != nil {
		return false, err
	}
	probe := c
	if known { // only a missing block shows that bitswap can take over
		probe = cid.Undef
	}
	b, end := r.receive(ctx, probe, func(ctx context.Context) blocks.Block { return r.car.Get(ctx, c, known) })
	if b == nil {
		return false, end
	}
	if end != nil { // bitswap was faster
		r.car.Abandon()
		r.countPrefetched([]blocks.Block{b})
		return false, cmp.Or(r.keep(ctx, b), end)
	}
	if err := r.order.Visit(b); err != nil {
		return false, err
	}
	if known {
		return true, r.pass(ctx, b)
	}
	r.countPrefetched([]blocks.Block{b})
	return true, r.keep(ctx, b)
}

// pass shows the tracker and the other holders that the download goes on. Now and then it lets the traversal
// catch up, because the rest of the CAR may have nothing new.
func (r *gatewayReread) pass(ctx context.Context, b blocks.Block) error {
	r.progress(r.totals())
	r.download.Stored(nil, true)
	if r.passed += len(b.RawData()); r.passed < recheckBytes {
		return nil
	}
	r.passed = 0
	return r.catchUp(ctx)
}
