package sim

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// rpcLink is the RPC transport of one process. A crashed process can neither send nor receive.
type rpcLink struct {
	rpc.Transport
	net  *network
	proc *process
}

func (l rpcLink) Call(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	err := l.guard(ctx, to, func(ctx context.Context) error {
		if l.frozen(to) {
			return l.callDetached(ctx, to, service, method, in, out)
		}
		return l.Transport.Call(ctx, to, service, method, in, out)
	})
	if answer, proves := out.(*rpc.Reply[api.ChallengeAnswer]); proves && err == nil && l.proc.peer.fakesProofFailures.Load() {
		answer.Value = api.ChallengeAnswer{Status: api.StatusPinned, Missing: in.(api.Challenge).Cid}
	}
	return err
}

func (l rpcLink) Stream(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	return l.guard(ctx, to, func(ctx context.Context) error {
		// A fault may begin during an add. Other streams are short, or write nothing.
		if method == "PutBlocks" || l.frozen(to) || l.net.shaped(link{l.proc.peer.ID, to}) {
			return l.streamDetached(ctx, to, service, method, in, out)
		}
		return l.Transport.Stream(ctx, to, service, method, in, out)
	})
}

func (l rpcLink) frozen(id peer.ID) bool {
	target := l.net.find(id)
	return target != nil && target.disks.frozen()
}

// guard aborts a call when the process at either end crashes.
func (l rpcLink) guard(ctx context.Context, to peer.ID, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer l.proc.onKill(cancel)()
	target := l.net.find(to)
	if target != nil {
		defer target.onKill(cancel)()
	}
	err := do(ctx)
	if l.proc.crashed() || target != nil && target.crashed() {
		return api.Errorf(api.CodeUnavailable, "peer %s: connection reset", to)
	}
	return err
}

// probe returns the check by which an add avoids a peer that is down. Only clusters with embedded nodes or Pings have it, so
// that the other tests reach the failures that follow it.
func (i *process) probe() func(context.Context, peer.ID) error {
	w := i.peer.world
	if !w.options.Embedded && !w.options.Pings {
		return nil
	}
	return func(ctx context.Context, to peer.ID) error {
		for sent := time.Now(); w.options.Pings && w.net.isCut(link{i.peer.ID, to}) && !i.unresponsive(to); {
			if !pause(ctx, retransmitTimeout) {
				return ctx.Err()
			}
			if time.Since(sent) >= pingTimeout {
				i.silent.Store(to, true)
			}
		}
		if w.net.find(to) == nil || i.unresponsive(to) {
			return api.Errorf(api.CodeUnavailable, "peer %s does not answer", to)
		}
		return nil
	}
}

// pingTimeout is that of the cluster swarm.
const pingTimeout = 3 * time.Second

// unresponsive reports whether a ping to a peer has timed out, and the link is still cut.
func (i *process) unresponsive(id peer.ID) bool {
	_, silent := i.silent.Load(id)
	if silent && !i.peer.world.net.isCut(link{i.peer.ID, id}) {
		i.silent.Delete(id)
		return false
	}
	return silent
}
