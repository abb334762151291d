package reuse

import (
	"context"
	"iter"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// silentHolder is the only holder of every pin, and does not answer.
type silentHolder struct {
	Peer
	Pinset
}

func (silentHolder) Get(c cid.Cid) (api.Pin, bool, error) {
	return api.Pin{Cid: api.NewCid(c), Allocations: []peer.ID{"holder"}}, true, nil
}

func (silentHolder) Survey(context.Context, Survey) iter.Seq2[Finding, error] {
	return func(yield func(Finding, error) bool) { yield(Finding{}, api.Errorf(api.CodeUnavailable, "no answer")) }
}

func TestSilenceIsNoDamage(t *testing.T) {
	p := Peers{At: func(peer.ID) Peer { return silentHolder{} }, Up: func() []peer.ID { return []peer.ID{"holder"} }, Pinset: silentHolder{}}
	if n, err := p.Verify(t.Context(), Existing{Wanted: 1, NoSource: true}); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("%d intact copies, %v", n, err)
	}
}
