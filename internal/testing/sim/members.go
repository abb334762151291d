package sim

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Join admits a new peer and starts it.
func (w *world) Join() *Peer {
	w.t.Helper()
	p := w.addPeer()
	w.until("the admission of "+p.Name, func() error { return w.admit(p) })
	w.Start(p)
	return p
}

// admit joins p through the first member that accepts it.
func (w *world) admit(p *Peer) error {
	w.t.Helper()
	var answer join.IssuedToken
	w.until("a join token", func() error {
		for _, member := range w.members() {
			if member != p {
				return withTimeout(20*time.Second, func(ctx context.Context) (err error) {
					answer, err = member.proc.Load().daemon.CreateToken(ctx, time.Hour+max(0, -w.options.ClockOffset)) // ParseToken reads time.Now
					return err
				})
			}
		}
		return errNoPeer
	})
	token, err := join.ParseToken(answer.Token)
	w.must(err)
	secret, err := hex.DecodeString(token.Secret)
	w.must(err)
	client := rpc.NewClient(w.rpc.Serve(p.ID, rpc.Services{}, func(peer.ID) rpc.Role { return rpc.Stranger }))
	defer w.rpc.Remove(p.ID)
	err = errNoPeer
	for _, member := range w.members() {
		var reply api.JoinReply
		err = withTimeout(20*time.Second, func(ctx context.Context) (err error) {
			reply, err = client.AskToJoin(ctx, member.ID, api.JoinRequest{Credential: token.Credential, Version: "sim",
				Protocol: api.RPCProtocol, Time: w.now(),
				Member: api.Member{ID: p.ID, Name: p.Name, CommandVersion: cmp.Or(p.commandVersion, state.CommandVersion)}})
			return err
		})
		if err == nil {
			p.info = datadir.ClusterInfo{ID: reply.ClusterID, Secret: secret, Seeds: reply.Members}
			return nil
		}
	}
	return err
}

// remove permanently removes a member.
func (w *world) remove(p *Peer) {
	w.t.Helper()
	w.noteEvent(p.Name + " is removed")
	if proc := p.proc.Load(); proc != nil {
		proc.mayExit.Store(true) // it exits when it learns of its removal
	}
	w.until(p.Name+" to be removed", func() error {
		err := w.Use(w.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			return via.RemovePeer(ctx, api.RemoveRequest{Peer: p.ID})
		})
		if errors.Is(err, api.ErrNotFound) {
			return nil // an earlier attempt succeeded despite its error
		}
		return err
	})
	p.removed = true
	p.Crash(50)
}

// requestDrain sends one drain request to a running member.
func (w *world) requestDrain(req api.DrainRequest, answer *api.Drain) error {
	running := w.members()
	if len(running) == 0 {
		return errNoPeer
	}
	return w.Use(running[0], requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
		drain, err := via.Drain(ctx, req)
		if answer != nil {
			*answer = drain
		}
		return err
	})
}
