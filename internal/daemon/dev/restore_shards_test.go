package dev

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// shardedSnapshot has one sharded file, which the default namespace pins.
type shardedSnapshot struct {
	*backedUp
	text   string
	root   api.Cid
	pinset []api.Pin // the pin, and then its shards
}

func newShardedSnapshot(t *testing.T, source tenant, code api.Erasure) *shardedSnapshot {
	newTenant(t, source.peer, api.DefaultNamespace, api.NamespaceChange{})
	var text strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&text, "line %05d\n", i)
	}
	s, params := &shardedSnapshot{text: text.String()}, api.NewAddParams()
	params.Shard, params.ShardSize, params.Chunker = true, api.MinShardSize, "size-11000"
	params.ReplicationFactorMin, params.ReplicationFactorMax, params.Erasure = 1, 1, code
	files := client.Files{Paths: []string{"-"}, Stdin: strings.NewReader(s.text)}
	must(0, source.AddPaths(t.Context(), files, params, func(out api.AddedOutput) error { s.root = out.Cid; return nil }))(t)
	s.backedUp = snapshotOf(t, source)
	s.pinset = append([]api.Pin{must(source.Allocation(t.Context(), s.root))(t)},
		must(collect(source.Allocations(t.Context(), api.PinFilter{Types: []api.PinType{api.TypeShard}})))(t)...)
	if pins := must(collect(s.open(t).Pins(t.Context(), s.snapshot, false)))(t); len(pins) != 1 || pins[0].Missing != nil || len(s.pinset) < 5 {
		t.Fatalf("the snapshot of %d pins and shards has %+v", len(s.pinset), pins)
	}
	return s
}

func TestRestoreOfACodedPin(t *testing.T) {
	slow.Test(t)
	source := connectAs(t, startPeersWith(t, 3, freeShift(t, 3), nil)[0], api.Token{})
	s := newShardedSnapshot(t, source, "2+1")
	source.unpin(s.root)
	if status := s.restored(t, source, restore.Options{}, 0); status.Erasure != "2+1" || status.Survives != 1 {
		t.Errorf("restored as %+v", status)
	}
	alone, _ := newRestoreTarget(t)
	newTenant(t, alone.peer, api.DefaultNamespace, api.NamespaceChange{})
	if status := s.restored(t, alone, restore.Options{}, 0); status.Erasure != "" {
		t.Errorf("restored on one peer as %+v", status)
	}
}

func TestRestoreOfAShardedPin(t *testing.T) {
	slow.Test(t)
	s := newShardedSnapshot(t, connectAs(t, startPeersWith(t, 2, freeShift(t, 2), nil)[0], api.Token{}), "")
	t.Run("lost shards", s.testLostShards)
	t.Run("new cluster", s.testNewCluster) // damages the archive
}

// restored restores the snapshot, reads the file, and returns its status.
func (s *shardedSnapshot) restored(t *testing.T, admin tenant, options restore.Options, wantFailures uint64) *api.ShardStatus {
	t.Helper()
	options.SkipTokens = true
	if summary, failures, err := s.restore(t, admin.In(api.AllNamespaces), options); err != nil || summary.Failures != wantFailures {
		t.Fatalf("got %+v, %v, %v", summary, failures, err)
	}
	admin.wantText(s.root, s.text)
	status := must(admin.Status(t.Context(), s.root, false))(t).Sharding
	if status == nil || status.State != api.ShardsStored || status.Survives < 0 || status.Bytes != s.pinset[0].Sharding.Bytes {
		t.Fatalf("restored as %+v from %+v", status, s.pinset[0].Sharding)
	}
	return status
}

func (s *shardedSnapshot) testLostShards(t *testing.T) {
	admin, all := newRestoreTarget(t)
	newTenant(t, admin.peer, api.DefaultNamespace, api.NamespaceChange{})
	for _, pin := range s.pinset {
		var lines importer.Lines
		must(0, lines.Add(pin))(t)
		if result := must(all.RestoreRecords(t.Context(), lines.Text()))(t); result.Changed != 1 {
			t.Fatalf("import of %+v: %+v", pin, result)
		}
	}
	s.restored(t, admin, restore.Options{}, 0)
}

func (s *shardedSnapshot) testNewCluster(t *testing.T) {
	admin := connectAs(t, startPeersWith(t, 2, freeShift(t, 2), nil)[1], api.Token{})
	a := newTenant(t, admin.peer, "a", api.NamespaceChange{})
	first := s.restored(t, admin, restore.Options{}, 0)
	if again := s.restored(t, admin, restore.Options{}, 0); first.Peers != 2 || again.Layout != first.Layout {
		t.Errorf("restored as %+v, and then as %+v", first, again)
	}
	a.pinAndWait(s.root, api.PinOptions{})
	named := restore.Options{Cids: []api.Cid{s.root}}
	renewed := s.restored(t, admin, named, 0)
	s.corrupt(t, "line 12345")
	if kept := s.restored(t, admin, named, 1); renewed.Layout == first.Layout || kept.Layout != renewed.Layout {
		t.Errorf("layout %s became %s from an intact archive, and %s from a corrupt one", first.Layout, renewed.Layout, kept.Layout)
	}
}
