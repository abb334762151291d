package earlystatus

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// revisions has the revisions that some pins had before their holder was asked.
type revisions map[api.Cid]uint64

func (r revisions) query() api.StatusQuery {
	return api.StatusQuery{Cids: slices.Collect(maps.Keys(r)), SignedOnce: true}
}

// call is a question to one holder.
type call struct {
	asked   revisions
	done    chan struct{} // closed when the other fields are set
	answers []api.PinInfo
	err     error
}

// start collects the answers in the background.
func start(asked revisions, answers iter.Seq2[api.PinInfo, error]) *call {
	c := &call{asked: asked, done: make(chan struct{})}
	go func() {
		defer close(c.done)
		for info, err := range answers {
			if c.err = err; err != nil {
				return
			}
			c.answers = append(c.answers, info)
		}
	}()
	return c
}

// calls has the early calls of one request, by holder.
type calls struct{ roots, shards map[peer.ID]*call }

type callsKey struct{}

func callsOf(ctx context.Context) calls {
	begun, _ := ctx.Value(callsKey{}).(calls)
	return begun
}
