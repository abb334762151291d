package dirsync

import (
	"io"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// A version that was restored by its CID outlasts later syncs.
func TestRestoredVersionStays(t *testing.T) {
	u, ctx := newLoneUser(t, t.TempDir()), t.Context()
	u.writeRandom("f", 100)
	old := u.sync().Cid
	saved := must(archive.Open(ctx, target.Directory(vfs.Default, t.TempDir()), archive.Options{Cache: t.TempDir(), Create: true}))(t)
	snapshot := must(saved.Backup(ctx, u.admin, archive.BackupOptions{}))(t)
	u.writeRandom("f", 100)
	current := u.sync().Cid
	u.wantVersions(current)

	reader := must(saved.Read(ctx, snapshot))(t)
	defer reader.Close()
	must(restore.Run(ctx, reader, u.admin.In(api.AllNamespaces), restore.Options{Cids: []api.Cid{old}, Log: io.Discard,
		Failure: func(f api.RestoreFailure) { t.Error(f) }}))(t)
	got := u.sync()
	u.expect(got.Previous == current && len(got.Retired) == 0, "after the restore", got)
	u.writeRandom("f", 100)
	u.wantVersions(u.sync().Cid)
	if pin, err := u.Allocation(ctx, old); err != nil || pin.Name != u.Params.Name {
		t.Errorf("the restored version: %+v, %v", pin, err)
	}
}
