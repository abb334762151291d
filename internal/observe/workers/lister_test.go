package workers

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestPeersThatCannotAnswerDoNotHideTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := func(id peer.ID) api.PeerWorkers {
			return api.PeerWorkers{Peer: id, PeerName: string(id), Workers: []api.Worker{{Name: "gc"}}}
		}
		l := Lister{
			Self:    "removed",
			Members: func() []peer.ID { return []peer.ID{"up", "old", "frozen", "cut off"} },
			NameOf:  func(id peer.ID) string { return string(id) },
			Local:   func() api.PeerWorkers { return own("removed") },
			Remote: func(ctx context.Context, id peer.ID) (api.PeerWorkers, error) {
				switch id {
				case "up":
					return own(id), nil
				case "old":
					return api.PeerWorkers{}, api.Errorf(api.CodeUnsupported, "unknown method")
				}
				<-ctx.Done()
				return api.PeerWorkers{}, api.Errorf(api.CodeUnavailable, "timeout")
			},
		}
		start := time.Now()
		var got []string
		for _, p := range l.All(t.Context()) {
			got = append(got, fmt.Sprintf("%s:%d:%.32s", p.PeerName, len(p.Workers), p.Error))
		}
		want := []string{"cut off:0:timeout", "frozen:0:timeout", "old:0:the peer runs an earlier release", "removed:1:", "up:1:"}
		if !slices.Equal(got, want) || time.Since(start) != peerTimeout {
			t.Errorf("got %q after %s, want %q", got, time.Since(start), want)
		}
		for id, code := range map[peer.ID]api.Code{"stranger": api.CodeNotFound, "old": api.CodeUnsupported, "frozen": api.CodeUnavailable} {
			if _, err := l.One(t.Context(), id); api.CodeOf(err) != code {
				t.Errorf("%s: got %v, want %s", string(id), err, code)
			}
		}
	})
}
