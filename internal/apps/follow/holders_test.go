package follow

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestNewVersionPrefersTheEarlierHolders(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		next := func(sequence uint64, name string, want ...peer.ID) {
			w.locked(func() { w.preferred = nil })
			w.publish(sequence, pathOf(name))
			w.after(nextCheck, w.name, api.FollowCurrent, name)
			w.locked(func() {
				if !slices.Equal(w.preferred, want) {
					t.Errorf("version %s prefers %q, want %q", name, w.preferred, want)
				}
			})
		}
		next(6, "b", "first", "second")
		w.locked(func() { w.revisions[content("c").Cid] = 1 }) // somebody else has pinned it
		next(7, "c")
		w.locked(func() { w.removed = "second" })
		next(8, "d")
	})
}
