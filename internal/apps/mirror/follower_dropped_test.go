package mirror

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
)

// apply publishes an index, and lets the follower work on it.
func (f *following) apply(entries ...pinindex.Entry) {
	f.t.Helper()
	f.publish(entries...)
	if err := f.sync(); err != nil {
		f.t.Fatal(err)
	}
}

// Entry 0 has two copies, and entry 1 gets its second one last.
func TestNewerIndexesDoNotTradeTwoCopiesForOne(t *testing.T) {
	for name, indexes := range map[string][][]int{
		"superseded":               {{0}, {1}, {1, 2}},
		"superseded twice":         {{0}, {1}, {1, 2}, {1, 3}},
		"added first":              {{0}, {0, 1}, {1}},
		"dropped and listed again": {{0}, {1}, {1, 2}, {0, 1}},
	} {
		f := newFollowing(t, 1<<20)
		all, pinned := f.entries(4, 1000), api.PinInfoShort{Status: api.StatusPinned, Bytes: 1000}
		f.second = map[cid.Cid]api.PinInfoShort{all[0].Cid: pinned, all[1].Cid: {Status: api.StatusPinning}, all[2].Cid: pinned, all[3].Cid: pinned}
		var listed []pinindex.Entry
		for _, index := range indexes {
			listed = nil
			for _, i := range index {
				listed = append(listed, all[i])
			}
			f.apply(listed...)
		}
		f.want(name, true, all[:slices.Max(slices.Concat(indexes...))+1]...)
		f.second[all[1].Cid] = pinned
		_ = f.sync()
		f.want(name+", with two copies", true, listed...)
	}
}

func TestUnfetchableEntryKeepsDroppedOnesWithinTheLimits(t *testing.T) {
	for name, limit := range map[string]func(*following){
		"budget":    func(f *following) { f.follow.Options.MaxSize = 450_000 },
		"max-bytes": func(f *following) { f.maxBytes = 450_000 },
		"max-pins":  func(f *following) { f.maxPins = 6 }, // with two indexes
	} {
		f := newFollowing(t, 1<<30)
		limit(f)
		stuck, versions := f.entries(1, 100_000)[0], f.entries(8, 100_000)
		f.missing[stuck.Cid] = true
		for i, entry := range versions {
			f.apply(stuck, entry)
			f.want(name, i > 0, append(slices.Clone(versions[max(0, i-2):i+1]), stuck)...)
		}
		f.apply(versions[7])
		f.want(name+", without the unfetchable entry", true, versions[7])
	}
}

func TestEntriesWithoutCopiesMakeRoomFirst(t *testing.T) {
	f := newFollowing(t, 250_000)
	all := f.entries(4, 100_000)
	f.apply(all[0])
	for _, entry := range all[1:] {
		f.missing[entry.Cid] = true
		f.apply(entry)
		f.want("an unfetchable version", false, all[0], entry)
	}
}

// A leader of an earlier release stores the progress without the fields that it does not know.
func TestRepairFindsForgottenEntries(t *testing.T) {
	f := newFollowing(t, 1<<20)
	all := f.entries(3, 1000)
	f.missing[all[1].Cid] = true
	f.apply(all[0])
	f.apply(all[1])
	f.apply(all[1:]...)
	var stored progress
	_ = json.Unmarshal([]byte(f.last.State), &stored)
	older, _ := json.Marshal(progress{Applied: stored.Applied, Selected: stored.Selected, Repaired: stored.Repaired})
	f.last.State, f.now = string(older), f.now.Add(repairInterval)
	_ = f.sync()
	f.want("while a new entry has no copy", true, all...)
	clear(f.missing)
	_ = f.sync()
	f.want("after the repair", true, all[1:]...)
}

func TestFullFetchQueueIsWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollowing(t, 1<<30)
		entries := f.entries(maxFetching+1, 10)
		f.second = map[cid.Cid]api.PinInfoShort{}
		for _, e := range entries {
			f.second[e.Cid] = api.PinInfoShort{Status: api.StatusPinQueued}
		}
		f.publish(entries...)
		done := make(chan error)
		go func() { done <- f.sync() }()
		synctest.Wait()
		before := f.listings.Load()
		time.Sleep(time.Second)
		if n := f.listings.Load() - before; n > 0 || len(f.kept()) != maxFetching {
			t.Errorf("%d listings while %d entries were queued", n, len(f.kept()))
		}
		unlock := f.lock()
		clear(f.second)
		unlock()
		if err := <-done; err != nil || len(f.kept()) != len(entries) {
			t.Errorf("%d pins, %v", len(f.kept()), err)
		}
	})
}
