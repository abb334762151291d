package dev

import (
	"context"
	"io"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func snapshotOf(t *testing.T, admin tenant) *backedUp {
	b := &backedUp{dir: t.TempDir()}
	b.snapshot = must(b.open(t).Backup(t.Context(), admin.Client, archive.BackupOptions{SkipSecrets: true}))(t)
	return b
}

func TestRestoreBesideAFollowThatHasMovedOn(t *testing.T) {
	slow.Test(t)
	admin, all := newRestoreTarget(t)
	a, ctx := newTenant(t, admin.peer, "a", api.NamespaceChange{}), t.Context()
	old := a.store("old")
	spec := api.FollowSpec{Name: publishName(t, admin.peer, "/ipfs/"+old.String())}
	must(a.AddFollow(ctx, spec))(t)
	a.awaitFollow(spec.Name, api.FollowCurrent, 1)
	b := snapshotOf(t, admin)
	publishName(t, admin.peer, "/ipfs/"+a.store("new").String())
	must(admin.In("a").CheckFollow(ctx, spec.Name))(t)
	eventually(t, "the old version is unpinned", func() bool { return !a.hasPin(old) })

	if summary, failures, err := b.restore(t, all, restore.Options{Cids: []api.Cid{old}}); err != nil || summary.Pinned != 1 {
		t.Fatalf("got %+v, %v, %v", summary, failures, err)
	}
	if f, pin := must(admin.In("a").CheckFollow(ctx, spec.Name))(t), must(a.Allocation(ctx, old))(t); len(f.Versions) != 1 || len(pin.Metadata) > 0 {
		t.Errorf("the restored pin %+v belongs to the follow %+v", pin, f)
	}

	spec.Keep = 5
	must(a.AddFollow(ctx, spec))(t)
	if _, _, err := b.restore(t, all, restore.Options{}); err != nil {
		t.Fatal(err)
	}
	if f := must(a.Follow(ctx, spec.Name))(t); f.Keep != 5 {
		t.Errorf("the restore has changed the follow to %+v", f)
	}
}

// lateHolders reports that holders are still at work, until the restore has asked for statuses and checked twice more.
type lateHolders struct {
	*client.Client
	asked  atomic.Bool
	checks atomic.Int32
}

func (c *lateHolders) StatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	c.asked.Store(true)
	return c.Client.StatusAll(ctx, q)
}

func (c *lateHolders) RestoreCheck(ctx context.Context, cids []api.Cid) ([]api.RestoreState, error) {
	states, err := c.Client.RestoreCheck(ctx, cids)
	if !c.asked.Load() || c.checks.Add(1) <= 2 {
		for i := range states {
			states[i].Copies, states[i].Pending = 0, 1
		}
	}
	return states, err
}

func TestRestoreExtendsExpiriesAndWaitsForTheTrash(t *testing.T) {
	slow.Test(t)
	source, _ := newRestoreTarget(t)
	a := newTenant(t, source.peer, "a", api.NamespaceChange{TrashSeconds: new(uint64(week))})
	brief := api.PinOptions{ExpireAt: time.Now().Add(time.Hour)}
	expiring, lasting := a.pinned("expiring", brief), a.pinned("lasting", api.PinOptions{})
	a.unpin(a.pinned("in the trash", brief))
	admin, all := newRestoreTarget(t)
	summary, failures, err := snapshotOf(t, source).restore(t, &lateHolders{Client: all}, restore.Options{RestoreTokens: true, ExtendExpiry: 48 * time.Hour})
	if err != nil || len(failures) > 0 || summary.Pinned != 3 || summary.Trashed != 1 {
		t.Fatalf("got %+v, %v, %v", summary, failures, err)
	}
	a = connectAs(t, admin.peer, a.token)
	entry := a.trash()[0]
	for what, expiry := range map[string]time.Time{"the pin": must(a.Allocation(t.Context(), expiring))(t).ExpireAt,
		"the entry of the trash": entry.Until, "the pin in the trash": entry.Options.ExpireAt} {
		if time.Until(expiry).Round(time.Hour) != 48*time.Hour {
			t.Errorf("%s expires at %s, want in two days", what, expiry)
		}
	}
	if expiry := must(a.Allocation(t.Context(), lasting))(t).ExpireAt; !expiry.IsZero() {
		t.Errorf("a permanent pin expires at %s", expiry)
	}
}

// oversized is a snapshot in which one block is larger than peers exchange.
type oversized struct {
	*archive.Reader
	cid api.Cid
}

func (s oversized) Measure(ctx context.Context, root archive.Root) (archive.Extent, error) {
	extent, err := s.Reader.Measure(ctx, root)
	if root.Cid == s.cid.Cid {
		extent.Largest = 2 * wire.MaxBlockBytes
	}
	return extent, err
}

func (s oversized) Blocks(ctx context.Context, roots []archive.Root, verify bool) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		for block, err := range s.Reader.Blocks(ctx, roots, verify) {
			if err == nil && block.Cid() == s.cid.Cid {
				block, err = blocks.NewBlockWithCid(make([]byte, 2*wire.MaxBlockBytes), block.Cid())
			}
			if !yield(block, err) {
				return
			}
		}
	}
}

func TestOversizedBlockCostsARestoreOnlyItsPin(t *testing.T) {
	source, _ := newRestoreTarget(t)
	large, small := source.pinned("large", api.PinOptions{}), source.pinned("small", api.PinOptions{})
	b := snapshotOf(t, source)
	reader := must(b.open(t).Read(t.Context(), b.snapshot))(t)
	defer reader.Close()
	admin, all := newRestoreTarget(t)
	var failure api.RestoreFailure
	summary, err := restore.Run(t.Context(), oversized{reader, large}, all, restore.Options{Log: io.Discard, Failure: func(f api.RestoreFailure) { failure = f }})
	if err != nil || summary.Pinned != 1 || failure.Cid != large || !strings.Contains(failure.Message, "--allow-big-block") {
		t.Errorf("got %+v, %+v, %v", summary, failure, err)
	}
	admin.wantText(small, "small")
}

// The restoring machine's clock may be wrong.
func TestRestoreCountsExpiriesFromTheGivenTime(t *testing.T) {
	slow.Test(t)
	source, _ := newRestoreTarget(t)
	newTenant(t, source.peer, "a", api.NamespaceChange{}).pinned("expiring", api.PinOptions{ExpireAt: time.Now().Add(time.Hour)})
	_, all := newRestoreTarget(t)
	summary, _, err := snapshotOf(t, source).restore(t, all, restore.Options{SkipTokens: true, Now: time.Now().Add(2 * time.Hour)})
	if err != nil || summary.Expired != 1 {
		t.Fatalf("got %+v, %v", summary, err)
	}
}
