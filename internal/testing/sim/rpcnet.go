package sim

import (
	"context"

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

// probe returns the check by which an add avoids a peer that is down. Only clusters with embedded nodes have it, so
// that the other tests reach the failures that follow it.
func (w *world) probe() func(context.Context, peer.ID) error {
	if !w.options.Embedded {
		return nil
	}
	return func(_ context.Context, to peer.ID) error {
		if w.net.find(to) == nil {
			return api.Errorf(api.CodeUnavailable, "peer %s does not answer", to)
		}
		return nil
	}
}
