package workers

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	peerTimeout = 3 * time.Second
	maxCalls    = 64 // at a time
)

// Lister asks peers about their workers.
type Lister struct {
	Self    peer.ID
	Members func() []peer.ID
	NameOf  func(peer.ID) string
	Local   func() api.PeerWorkers
	Remote  func(context.Context, peer.ID) (api.PeerWorkers, error)
}

// All returns the workers of this peer and of every member, sorted by peer name. The entry of a peer
// that does not answer has the error.
func (l Lister) All(ctx context.Context) []api.PeerWorkers {
	members := l.Members()
	if !slices.Contains(members, l.Self) {
		members = append(members, l.Self)
	}
	all := make([]api.PeerWorkers, len(members))
	var calls errgroup.Group
	calls.SetLimit(maxCalls)
	for i, id := range members {
		calls.Go(func() (err error) {
			if all[i], err = l.ask(ctx, id); err != nil {
				all[i] = api.PeerWorkers{Peer: id, PeerName: l.NameOf(id), Workers: []api.Worker{}, Error: err.Error()}
			}
			return nil
		})
	}
	_ = calls.Wait() // always nil
	slices.SortFunc(all, func(a, b api.PeerWorkers) int {
		return cmp.Or(cmp.Compare(a.PeerName, b.PeerName), cmp.Compare(a.Peer, b.Peer))
	})
	return all
}

// One returns the workers of one peer. Errors: not_found, unavailable, unsupported.
func (l Lister) One(ctx context.Context, id peer.ID) (api.PeerWorkers, error) {
	if id != l.Self && !slices.Contains(l.Members(), id) {
		return api.PeerWorkers{}, api.Errorf(api.CodeNotFound, "%s is not a member of this cluster; 'cluster-ctl peers ls' lists them", id)
	}
	return l.ask(ctx, id)
}

func (l Lister) ask(ctx context.Context, id peer.ID) (api.PeerWorkers, error) {
	if id == l.Self {
		return l.Local(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	reply, err := l.Remote(ctx, id)
	if api.CodeOf(err) == api.CodeUnsupported {
		err = api.Errorf(api.CodeUnsupported, "the peer runs an earlier release, which does not list its workers; upgrade it")
	}
	reply.Peer = id
	return reply, err
}
