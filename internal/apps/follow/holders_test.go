package follow

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestNewVersionPrefersTheEarlierHolders(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.publish(6, pathOf("b"))
		w.after(nextCheck, w.name, api.FollowCurrent, "b")
		w.locked(func() {
			if want := []peer.ID{"first", "second"}; !slices.Equal(w.preferred, want) {
				t.Errorf("the requests prefer %q, want %q", w.preferred, want)
			}
		})
	})
}
