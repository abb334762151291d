package follow

import (
	"reflect"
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
		w.locked(func() { w.repairs = 2 })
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

func TestFrozenHolderDoesNotDelayChecks(t *testing.T) {
	following(t, 2, func(t *testing.T, w *world) {
		w.locked(func() { w.frozen = true })
		for i, text := range []string{"a", "a", "b", "b"} {
			w.publish(uint64(6+i), pathOf(text))
			start := time.Now()
			f, err := w.service.Check(caller.Self(t.Context()), w.name)
			if took := time.Since(start); err != nil || f.State != api.FollowCurrent || f.Target != content(text) || took > time.Second {
				t.Errorf("check %d took %s: %s, %v", i, took, f.State, err)
			}
		}
	})
}

func TestFetchCompletesDespiteAFrozenHolder(t *testing.T) {
	following(t, 2, func(_ *testing.T, w *world) {
		w.locked(func() { w.frozen, w.missing[content("b")] = true, true })
		w.publish(6, pathOf("b"))
		w.after(nextCheck, w.name, api.FollowFetching, "b", "a")
		w.locked(func() { clear(w.missing) })
		w.after(2*peerTimeout, w.name, api.FollowCurrent, "b", "a")
	})
}

// A holder that does not answer is no evidence that a copy was lost, nor that one was fetched.
func TestFrozenHolderDoesNotChangeTheState(t *testing.T) {
	following(t, 1, func(_ *testing.T, w *world) {
		w.locked(func() { w.frozen, w.missing[content("a")] = true, true })
		w.after(stallTime+2*nextCheck, w.name, api.FollowCurrent, "a")
		w.locked(func() { w.frozen = false })
		w.after(nextCheck+time.Minute, w.name, api.FollowFetching, "a")
		w.locked(func() { w.frozen = true })
		w.after(time.Minute, w.name, api.FollowFetching, "a")
		w.locked(func() { clear(w.missing) })
		w.after(time.Minute, w.name, api.FollowCurrent, "a")
	})
}

func TestCountsTheCopiesThatItWaitsFor(t *testing.T) {
	for _, leaderReplaces := range []bool{false, true} {
		following(t, 1, func(t *testing.T, w *world) {
			expect := func(want *api.FollowWait) {
				t.Helper()
				time.Sleep(nextCheck)
				start := time.Now()
				list, err := w.service.List(caller.Self(t.Context()))
				if err != nil || time.Since(start) >= peerTimeout/2 {
					t.Fatalf("the listing took %s: %v", time.Since(start), err)
				}
				one, err := w.service.Get(caller.Self(t.Context()), w.name)
				if err != nil || !reflect.DeepEqual(one.Waiting, want) || !reflect.DeepEqual(list[0].Waiting, want) {
					t.Errorf("got %+v and %+v, want %+v: %v", one.Waiting, list[0].Waiting, want, err)
				}
			}
			expect(nil)
			w.locked(func() { w.leaderReplaces, w.slow, w.missing[content("b")] = leaderReplaces, true, true })
			w.publish(6, pathOf("b"))
			expect(&api.FollowWait{Cid: content("b"), Needed: 1})
			for _, frozen := range []bool{false, true} {
				w.locked(func() { clear(w.missing); w.frozen = frozen })
				expect(&api.FollowWait{Cid: content("b"), Copies: 1, Needed: 2, Replaces: content("a")})
			}
			w.locked(func() { w.slow, w.frozen = false, false })
			expect(nil)
		})
	}
}
