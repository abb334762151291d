package archive

import (
	"testing"
	"testing/synctest"
)

func TestBackupOfAPeerThatCannotCatchUpFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, a := newCluster(1), open(t, newMemory())
		c.behind = true
		_, err := a.Backup(t.Context(), c, BackupOptions{})
		wantError(t, err, "--local-read")
		_, err = a.Find(t.Context(), "")
		wantError(t, err, "has no snapshot")
	})
}
