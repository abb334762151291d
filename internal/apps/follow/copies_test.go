package follow

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func TestKeepPinsKeepsVersionsThatAwaitReplacement(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.locked(func() { w.leaderReplaces = true })
		w.publish(6, pathOf("b"))
		w.after(2*nextCheck, w.name, api.FollowCurrent, "b", "a")
		if err := w.service.Remove(caller.Self(t.Context()), w.name, true); err != nil {
			t.Fatal(err)
		}
		if kept := w.claimsWhere(func(c api.Claim) bool { return !c.ReplacedBy.Defined() }); len(kept) != 2 {
			t.Errorf("only these versions stay: %+v", kept)
		}
	})
}

// A new cluster that has imported a backup has complete versions without content.
func TestTargetWithoutCopiesIsNotCurrent(t *testing.T) {
	for _, pinset := range []bool{false, true} {
		following(t, 1, func(t *testing.T, w *world) {
			if pinset { // the version that stays takes the place of the index
				if err := w.service.Remove(caller.Self(t.Context()), w.name, true); err != nil {
					t.Fatal(err)
				}
				w.add(api.FollowSpec{Name: w.name, Pinset: true, Options: api.PinOptions{MaxSize: 1 << 20}})
			}
			w.locked(func() { w.missing[content("a")] = true })
			w.elect()
			w.after(time.Second, w.name, api.FollowFetching, "a")
			w.after(stallTime+time.Minute, w.name, api.FollowFailing, "a")
			w.locked(func() { clear(w.missing) })
			w.after(time.Minute, w.name, api.FollowCurrent, "a")
		})
	}
}
