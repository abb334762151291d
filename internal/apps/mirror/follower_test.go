package mirror

import (
	"context"
	"slices"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
)

type following struct {
	*world
	t      *testing.T
	follow api.Follow
	last   follow.Synced
	now    time.Time
}

func newFollowing(t *testing.T, budget api.Bytes) *following {
	return &following{world: newWorld(), t: t, now: time.Unix(2e9, 0), follow: api.Follow{ID: "f1", Namespace: api.DefaultNamespace,
		FollowSpec: api.FollowSpec{Options: api.PinOptions{MaxSize: budget}}}}
}

func (f *following) follower() Follower {
	deps := f.deps()
	deps.Wall = func() time.Time { return f.now }
	return NewFollower(deps)
}

func (f *following) entries(n int, size uint64) (entries []pinindex.Entry) {
	for range n {
		entries = append(entries, pinindex.Entry{Cid: f.content(size), Size: size, Mode: api.ModeRecursive})
	}
	return entries
}

// publish makes an index the target, and returns its blocks, the root last.
func (f *following) publish(entries ...pinindex.Entry) (written []cid.Cid) {
	index, err := pinindex.Index{}.Update(f.t.Context(), f.Block, func(ctx context.Context, b blocks.Block) error {
		written = append(written, b.Cid())
		return f.PutBlocks(ctx, []blocks.Block{b})
	}, entries, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	f.follow.Target = api.NewCid(index.Root)
	return written
}

// sync calls Sync often enough to finish two updates, and returns the last error.
func (f *following) sync() (err error) {
	for range 4 {
		f.last, err = f.follower().Sync(f.t.Context(), f.follow, f.last.State)
	}
	return err
}

func (f *following) kept() []api.Claim {
	return f.where(func(claim api.Claim) bool { return claim.ID.Key == "entryf1" })
}

func (f *following) want(when string, complete bool, entries ...pinindex.Entry) {
	f.t.Helper()
	kept := f.kept()
	for _, e := range entries {
		if !slices.ContainsFunc(kept, func(claim api.Claim) bool { return claim.ID.Cid.Cid == e.Cid }) {
			f.t.Fatalf("%s: %s is not pinned", when, e.Cid)
		}
	}
	if len(kept) != len(entries) || f.last.Complete != complete {
		f.t.Fatalf("%s: %d pins, want %d; %+v", when, len(kept), len(entries), f.last)
	}
}

func TestDroppedEntriesStayUntilTheNewOnesHaveAsManyCopies(t *testing.T) {
	f := newFollowing(t, 1<<20)
	old, next := f.entries(2, 1000), f.entries(2, 1000)
	pinned := api.PinInfoShort{Status: api.StatusPinned, Bytes: 1000}
	f.second = map[cid.Cid]api.PinInfoShort{old[0].Cid: pinned, next[0].Cid: pinned, next[1].Cid: {Status: api.StatusPinError}}
	f.publish(old...)
	_ = f.sync()
	f.publish(next...)
	_ = f.sync()
	f.want("one copy of two", false, slices.Concat(old, next)...)
	f.second[next[1].Cid] = pinned
	_ = f.sync()
	f.want("two copies", true, next...)
}

func TestPinsetOnEveryPeerAdvancesWhileOneIsDown(t *testing.T) {
	f := newFollowing(t, 1<<20)
	f.follow.Options.ReplicationFactorMin, f.follow.Options.ReplicationFactorMax = api.Everywhere, api.Everywhere
	f.second = map[cid.Cid]api.PinInfoShort{}
	down := api.PinInfoShort{Status: api.StatusClusterError}
	for _, entry := range f.entries(4, 1000) {
		f.publish(entry)
		f.second[entry.Cid], f.second[f.follow.Target.Cid] = down, down
		_ = f.sync()
		f.want("a new version", true, entry)
	}
	if indexes := f.where(func(c api.Claim) bool { return c.Options.Metadata[metaIndex] != "" }); len(indexes) > 2 {
		t.Errorf("%d indexes are pinned", len(indexes))
	}
}

func TestFailedUpdatesUnpinNothing(t *testing.T) {
	f := newFollowing(t, 1<<20)
	old, next := f.entries(3, 1000), f.entries(2, 1000)
	f.publish(old...)
	if err := f.sync(); err != nil {
		t.Fatal(err)
	}
	for name, breakUpdate := range map[string]func(){
		"missing block": func() { delete(f.blocks, f.publish(next...)[0]) },
		"bad block":     func() { f.blocks[f.publish(next...)[0]] = []byte{0x80} },
		"not an index":  func() { f.follow.Target = api.NewCid(old[0].Cid) },
	} {
		if breakUpdate(); f.sync() == nil {
			t.Errorf("%s: no error", name)
		}
		f.want(name, false, old...)
	}
	f.missing[next[0].Cid] = true
	f.publish(next...)
	_ = f.sync()
	f.want("content is missing", false, slices.Concat(old, next)...)
	f.follow.Target = api.NewCid(old[0].Cid)
	_ = f.sync()
	f.want("superseded by an invalid target", false, slices.Concat(old, next)...)
	f.publish(next[1])
	_ = f.sync()
	f.want("superseded", true, next[1])
}

// An update that fails at any write leaves nothing behind when another follows, and a user's pin of an
// entry outlives the follow.
func TestInterruptedUpdates(t *testing.T) {
	for writes := range 12 {
		f := newFollowing(t, 1<<20)
		all := f.entries(9, 1000)
		_, _ = f.Pin(t.Context(), api.PinRequest{Cid: api.NewCid(all[0].Cid)})
		f.publish(all[:4]...)
		_ = f.sync()
		f.publish(all[3:7]...)
		f.failFrom = len(f.changes) + writes
		_ = f.sync()
		f.publish(all[6:]...)
		f.failFrom = 0
		_ = f.sync()
		if f.want("after the failure", true, all[6:]...); len(f.claims) != 5 {
			t.Fatalf("%d claims, want three entries, an index and the user's", len(f.claims))
		}
		if err := f.follower().Remove(t.Context(), f.follow, f.last.State); err != nil || len(f.claims) != 1 {
			t.Fatalf("%d claims are left: %v", len(f.claims), err)
		}
	}
}

func TestBudget(t *testing.T) {
	f := newFollowing(t, 110_000)
	f.publish(f.entries(30, 10_000)...)
	if err := f.sync(); err != nil || f.last.Entries != (api.FollowEntries{Published: 30, Kept: 10, KeptBytes: 100_000}) {
		t.Fatalf("%+v, %v", f.last, err)
	}
	next := f.entries(10, 10_000)
	f.missing[next[0].Cid] = true
	f.publish(next...)
	_ = f.sync()
	f.want("no room for both versions", false, next...)
	delete(f.missing, next[0].Cid)
	f.follow.Options.MaxSize = 55_000
	if err := f.sync(); err != nil || len(f.kept()) != 5 {
		t.Errorf("half the budget keeps %d pins: %v", len(f.kept()), err)
	}
	f.follow.Options.MaxSize = 100
	if err := f.sync(); api.CodeOf(err) != api.CodeTooLarge {
		t.Errorf("no room for the index: %v", err)
	}
}

func TestUnderstatedSizes(t *testing.T) {
	f := newFollowing(t, 1<<20)
	honest, understated := f.entries(2, 1000), f.entries(statusBatch+50, 1<<30)
	for i := range understated {
		understated[i].Size = 10
	}
	f.publish(append(understated[:1:1], honest...)...)
	if err := f.sync(); err == nil || f.last.Entries.Kept != 2 {
		t.Errorf("%+v, %v", f.last, err)
	}
	f.want("one understated size", true, honest...)

	before := len(f.changes)
	f.publish(understated...)
	_ = f.sync()
	if writes := len(f.changes) - before; writes > 2*statusBatch+10 || len(f.kept()) > 0 {
		t.Errorf("%d writes and %d pins, want one batch pinned and unpinned", writes, len(f.kept()))
	}
}

// A later pass restores an entry that a user has unpinned.
func TestRepair(t *testing.T) {
	f := newFollowing(t, 1<<20)
	entries := f.entries(2, 1000)
	f.publish(entries...)
	_ = f.sync()
	delete(f.claims, f.kept()[0].ID)
	f.now = f.now.Add(repairInterval)
	_ = f.sync()
	f.want("after the repair", true, entries...)
}

func TestEntryStaysIfOnlyOneHolderRefusesIt(t *testing.T) {
	f := newFollowing(t, 1<<20)
	entries := f.entries(2, 1000)
	f.publish(entries...)
	_ = f.sync()
	f.sizeOf[entries[1].Cid] = 1 << 30 // the first peer refuses it, and the second is down
	f.second = map[cid.Cid]api.PinInfoShort{
		entries[0].Cid: {Status: api.StatusPinError, Reason: api.ReasonTooLarge},
		entries[1].Cid: {Status: api.StatusClusterError},
	}
	_ = f.sync()
	f.want("a holder has a lower pins.max_size", true, entries...)
}

func TestEntryStaysIfItsRenamingIsRefused(t *testing.T) {
	f := newFollowing(t, 1<<20)
	entries := f.entries(1, 1000)
	f.publish(entries...)
	_ = f.sync()
	f.refusal, entries[0].Name = api.Errorf(api.CodeOverQuota, "max-replication was lowered"), "renamed"
	f.publish(entries...)
	_ = f.sync()
	f.want("after the refusal", true, entries...)
}

func TestIndexLargerThanTheQuotaIsNotFetched(t *testing.T) {
	f := newFollowing(t, 1<<40)
	f.maxBytes = 100
	delete(f.blocks, f.publish(f.entries(10, 1)...)[0])
	if err := f.sync(); api.CodeOf(err) != api.CodeOverQuota {
		t.Errorf("got %v, want over_quota before the missing block is read", err)
	}
}

func TestDirectEntriesOfATenantHaveTheDefaultReplication(t *testing.T) {
	f := newFollowing(t, 1<<20)
	f.follow.Namespace, f.follow.Options.ReplicationFactorMax = "tenant", 50
	entries := f.entries(2, 1000)
	entries[0].Mode = api.ModeDirect
	f.publish(entries...)
	_ = f.sync()
	f.want("after the update", true, entries...)
	for _, claim := range f.kept() {
		if o := claim.Options; (o.ReplicationFactorMax == 0) != (o.Mode == api.ModeDirect) {
			t.Errorf("a %s entry has up to %d replicas", o.Mode, o.ReplicationFactorMax)
		}
	}
}

func TestRevertedUpdateUnpinsNoOldEntry(t *testing.T) {
	f := newFollowing(t, 1<<20)
	old, next := f.entries(2, 1000), f.entries(1, 1000)
	f.publish(old...)
	_ = f.sync()
	f.missing[next[0].Cid] = true
	f.publish(next...)
	_ = f.sync()
	before := len(f.changes)
	f.publish(old...)
	_ = f.sync()
	f.want("after the revert", true, old...)
	if slices.ContainsFunc(f.changes[before:], func(c api.Change) bool { return c.Cid.Cid == old[0].Cid }) {
		t.Error("an old entry was unpinned and pinned again")
	}
}

func TestQuotaLimitsTheBudget(t *testing.T) {
	f := newFollowing(t, 1<<30)
	f.maxBytes = 1_000_000
	_, _ = f.Pin(t.Context(), api.PinRequest{Cid: api.NewCid(f.content(250_000))})
	keeps := func(when string, want int) {
		t.Helper()
		if err := f.sync(); err != nil || !f.last.Complete || len(f.kept()) != want || f.last.Entries.Kept != uint64(want) {
			t.Fatalf("%s: %d pins, want %d; %+v, %v", when, len(f.kept()), want, f.last, err)
		}
	}
	f.publish(f.entries(20, 100_000)...)
	keeps("beside another pin", 7)
	f.publish(f.entries(20, 100_000)...)
	keeps("after an update", 7)
	f.maxBytes = 1_300_000
	keeps("with a higher quota", 10)
	f.maxBytes = 600_000
	keeps("with a lower quota", 10)

	f.publish(f.entries(20, 100_000)...)
	f.last, _ = f.follower().Sync(t.Context(), f.follow, f.last.State)
	if claims, _ := f.ClaimsOf("", f.follow.Target.Cid); len(claims) > 0 {
		t.Error("the new index was pinned before there was room for it")
	}
	keeps("after an update over the quota", 3)
}

func TestIsPinset(t *testing.T) {
	f := newFollowing(t, 1<<20)
	written := f.publish(f.entries(1, 1000)...)
	if !f.follower().IsPinset(t.Context(), f.follow.Target) {
		t.Error("an index is not recognized")
	}
	for _, other := range []cid.Cid{written[0], f.content(1)} {
		if f.follower().IsPinset(t.Context(), api.NewCid(other)) {
			t.Errorf("%s is taken for an index", other)
		}
	}
}
