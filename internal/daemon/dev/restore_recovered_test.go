package dev

import (
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func TestRestoreAfterAForcedRecovery(t *testing.T) {
	slow.Test(t)
	options := Options{Peers: 3, Dir: t.TempDir(), Shift: freeShift(t, 3), Environment: func(string) (string, bool) { return "", false }}
	b := &backedUp{dir: t.TempDir()}
	var files []randomFile
	var survivor Peer
	if !t.Run("before the loss", func(t *testing.T) { // its end stops the peers
		peers := runPeers(t, options)
		survivor = peers[0]
		newTenant(t, survivor, api.DefaultNamespace, api.NamespaceChange{})
		source := connectAs(t, peers[1], api.Token{})
		lost := []peer.ID{must(api.DecodePeer(peers[1].ID))(t), must(api.DecodePeer(peers[2].ID))(t)}
		for i, form := range []api.PinOptions{
			{ReplicationFactorMin: 1, ReplicationFactorMax: 1, UserAllocations: lost[:1]},
			{ReplicationFactorMin: 2, ReplicationFactorMax: 2, UserAllocations: lost},
			{ReplicationFactorMin: 1, ReplicationFactorMax: 1, Shard: true, ShardSize: 300 << 10},
			{ReplicationFactorMin: 2, ReplicationFactorMax: 2, Shard: true, ShardSize: 300 << 10},
			{Erasure: "2+1"},
		} {
			files = append(files, source.addRandom(1<<20+i, form))
		}
		b.snapshot = must(b.open(t).Backup(t.Context(), connectAs(t, survivor, api.Token{}).Client, archive.BackupOptions{}))(t)
	}) {
		return
	}
	recovery := must(admin.OpenRecovery(survivor.Dir))(t)
	must(0, errors.Join(recovery.Recover(), recovery.Close()))(t)
	options.Peers = 1
	alone := connectAs(t, runPeers(t, options)[0], api.Token{})
	summary, failures, err := b.restore(t, alone.In(api.AllNamespaces), restore.Options{SkipTokens: true})
	if err != nil || summary.Pinned+summary.Complete != uint64(len(files)) {
		for _, f := range files {
			status := must(alone.Status(t.Context(), f.root, false))(t)
			t.Logf("%+v with the shards %+v", status, status.Sharding)
		}
		t.Fatalf("got %+v, %v, %v", summary, failures, err)
	}
	for _, f := range files {
		alone.wantFile(f)
	}
}
