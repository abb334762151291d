package rpc

import (
	"context"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
)

// scopeLog reports the write scope of each batch and each copy.
type scopeLog struct {
	stubHandler
	stubReuse
	scopes chan *writescope.Scope
}

func (l scopeLog) PutBlocks(ctx context.Context, _ []api.Block) error {
	l.scopes <- writescope.From(ctx)
	return nil
}

func (l scopeLog) Copy(ctx context.Context, _ reuse.CopyRequest) ([]bool, error) {
	l.scopes <- writescope.From(ctx)
	return nil, nil
}

// The blocks of adds that are copied within a zone at the same time must not alternate in one pack.
func TestCopiesAreWrittenInTheScopeOfTheirStream(t *testing.T) {
	for _, onlyRPC := range []bool{false, true} {
		callee, caller, services := newHost(t), newHost(t), stubServices()
		log := scopeLog{scopes: make(chan *writescope.Scope, 1)}
		services.Node, services.Reuse = log, log
		served := callee
		if onlyRPC {
			served = rpcOnly{callee}
		}
		if _, err := Serve(served, services, func(peer.ID) Role { return Learner }); err != nil {
			t.Fatal(err)
		}
		caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
		c, to := NewClient(NewTransport(caller)), callee.ID()
		want := map[writeowner.ID]*writescope.Scope{writeowner.NoLease: nil}
		for range 2 {
			lease := drained(t, c, to)
			want[lease] = <-log.scopes
		}
		for lease, scope := range want {
			if _, err := c.Reuse(to).Copy(t.Context(), reuse.CopyRequest{Lease: lease}); err != nil {
				t.Fatal(err)
			}
			if got := <-log.scopes; got != scope {
				t.Errorf("a copy under lease %d has the scope %p, want %p", lease, got, scope)
			}
		}
	}
}

func TestScopeEndsWithItsStream(t *testing.T) {
	var scopes streamScopes
	_, end := scopes.begin(t.Context(), writeowner.MinID)
	end()
	if scope := writescope.From(scopes.join(t.Context(), writeowner.MinID)); scope != nil {
		t.Error("the scope of a closed stream is kept")
	}
}
