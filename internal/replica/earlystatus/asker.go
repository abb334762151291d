package earlystatus

import (
	"context"
	"iter"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// maxShards is the most shards that a request asks about early. It bounds the answers that the request keeps.
const maxShards = 256

// Pinset is this peer's replica. state.Pinset documents the methods.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
	View(namespace string, c cid.Cid) (api.Pin, bool, error)
	HasClaims() bool
	Shards(layout string) iter.Seq2[api.Pin, error]
}

// Remote calls the pin trackers of other peers.
type Remote interface {
	Status(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error)
	StatusAll(ctx context.Context, to peer.ID, in api.StatusQuery) iter.Seq2[api.PinInfo, error]
}

// Deps are the dependencies of an Asker.
type Deps struct {
	Self   peer.ID
	Pinset Pinset
	Remote Remote
	// Members returns the members of the cluster.
	Members func() []peer.ID
	// Answers reports whether a member is expected to answer.
	Answers func(peer.ID) bool
}

// Asker is a Remote that can begin a request's calls early. It is safe for concurrent use.
type Asker struct{ deps Deps }

// New returns an Asker. It starts nothing.
func New(deps Deps) *Asker { return &Asker{deps} }

// Begin calls the holders of one of the caller's pins and of its shards, without waiting for them. Status and
// StatusAll use the answers when they get the returned context. The caller must cancel it.
func (a *Asker) Begin(ctx context.Context, id api.Cid) (context.Context, context.CancelFunc) {
	pin, visible := a.pinOf(caller.Of(ctx), id)
	if !visible {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	begun := calls{roots: map[peer.ID]*call{}, shards: map[peer.ID]*call{}}
	holders := pin.Allocations
	if pin.IsEverywhere() {
		holders = a.deps.Members()
	}
	for _, holder := range holders {
		if a.asks(holder) {
			begun.roots[holder] = start(revisions{id: pin.Revision}, func(yield func(api.PinInfo, error) bool) {
				yield(a.deps.Remote.Status(ctx, holder, id))
			})
		}
	}
	for holder, held := range a.shardsOf(pin) {
		if a.asks(holder) {
			begun.shards[holder] = start(held, a.deps.Remote.StatusAll(ctx, holder, held.query()))
		}
	}
	return context.WithValue(ctx, callsKey{}, begun), cancel
}

func (a *Asker) asks(member peer.ID) bool { return member != a.deps.Self && a.deps.Answers(member) }

// pinOf returns the stored pin if the caller has it. No peer is called for the pins of other namespaces. Errors are
// left for the request to find.
func (a *Asker) pinOf(by api.Caller, id api.Cid) (pin api.Pin, visible bool) {
	switch namespace := by.In(); {
	case namespace == api.AllNamespaces && by.May(api.ScopeAdmin):
	case namespace == api.DefaultNamespace && !a.deps.Pinset.HasClaims():
	default:
		if _, has, err := a.deps.Pinset.View(namespace, id.Cid); err != nil || !has {
			return api.Pin{}, false
		}
	}
	pin, exists, err := a.deps.Pinset.Get(id.Cid)
	return pin, exists && err == nil && !layout.Of(pin).IsPart()
}

// shardsOf returns the shards that each member holds of a pin, or nothing if there are over maxShards.
func (a *Asker) shardsOf(pin api.Pin) map[peer.ID]revisions {
	form := layout.Of(pin)
	if !form.HasShards() || pin.Mode == api.ModeDirect {
		return nil
	}
	held, count := map[peer.ID]revisions{}, 0
	for shard, err := range a.deps.Pinset.Shards(form.ID()) {
		if count++; err != nil || count > maxShards {
			return nil
		}
		for _, holder := range shard.Allocations {
			if held[holder] == nil {
				held[holder] = revisions{}
			}
			held[holder][shard.Cid] = shard.Revision
		}
	}
	return held
}

// Status implements Remote. It asks again if the holder had not applied the pin, because it may have since.
func (a *Asker) Status(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error) {
	early, usable := a.await(ctx, callsOf(ctx).roots[to], []api.Cid{in})
	if usable && len(early) == 1 && !early[0].Status.Match(api.StatusUnpinned|api.StatusRemote) {
		return early[0], nil
	}
	return a.deps.Remote.Status(ctx, to, in)
}

// StatusAll implements Remote.
func (a *Asker) StatusAll(ctx context.Context, to peer.ID, in api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	begun := callsOf(ctx).shards[to]
	if begun == nil || !onlyNamesCids(in) {
		return a.deps.Remote.StatusAll(ctx, to, in)
	}
	return func(yield func(api.PinInfo, error) bool) {
		early, usable := a.await(ctx, begun, in.Cids)
		if !usable || len(early) < len(in.Cids) {
			a.deps.Remote.StatusAll(ctx, to, in)(yield)
			return
		}
		for _, info := range early {
			if !yield(info, nil) {
				return
			}
		}
	}
}

// onlyNamesCids reports whether q has the form of revisions.query.
func onlyNamesCids(q api.StatusQuery) bool {
	return q.SignedOnce && q.Filter == api.StatusUndefined && q.Limit == 0 && !q.After.Defined() && q.Pins.SelectsAll()
}

// await returns the answers of a call, which may be nil, if it asked about just these pins, they have not changed
// since, and it succeeded. The request has read the pins already, so it has read those revisions too.
func (a *Asker) await(ctx context.Context, c *call, cids []api.Cid) (_ []api.PinInfo, usable bool) {
	if c == nil || len(cids) != len(c.asked) {
		return nil, false
	}
	for _, id := range cids {
		revision, asked := c.asked[id]
		if !asked {
			return nil, false
		}
		if pin, exists, err := a.deps.Pinset.Get(id.Cid); err != nil || !exists || pin.Revision != revision {
			return nil, false
		}
	}
	select {
	case <-c.done:
		return c.answers, c.err == nil
	case <-ctx.Done():
		return nil, false
	}
}
