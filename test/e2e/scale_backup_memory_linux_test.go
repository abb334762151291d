//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// BenchmarkBackupMemory reports the peak memory of each backup command, for BACKUP_SCALE (default 1) times the
// files of BenchmarkBackup. It needs disk space for twice the content.
func BenchmarkBackupMemory(b *testing.B) {
	dir, source := workDir(b), newClusterOf(b, "", 1, nil)
	files, archive := filepath.Join(dir, "files"), filepath.Join(dir, "archive")
	for part := range envNumber(b, "BACKUP_SCALE", 1) {
		writeRandomFiles(b, files, byte(part), envNumber(b, "BACKUP_FILES", 1000), envNumber(b, "BACKUP_MIB", 128)<<20)
		pinEachFile(source.peers[0], files)
		if err := os.RemoveAll(files); err != nil {
			b.Fatal(err)
		}
	}
	report := func(what string, bytes int64) { b.ReportMetric(float64(bytes>>20), what+"-MiB") }
	report("added-peer", anonymousMemory(source.peers[0].cmd.Process.Pid))
	tool := newBackupTool(source.peers[0], archive)
	backup := measure(b, tool.command("run"), source)
	report("backup-ctl", backup.peak)
	report("backup-peer-extra", backup.peerGrowth)
	measure(b, tool.command("run"), nil) // gives prune a snapshot to remove
	source.peers[0].kill()
	_ = os.RemoveAll(source.base) // only to save space
	report("verify-ctl", measure(b, tool.command("verify"), nil).peak)
	report("prune-ctl", measure(b, tool.command("prune", "--keep-last", "1"), nil).peak)
	restored := newClusterOf(b, "", 1, nil)
	empty := anonymousMemory(restored.peers[0].cmd.Process.Pid)
	restore := measure(b, newBackupTool(restored.peers[0], archive).command("restore", "latest"), restored)
	report("restore-ctl", restore.peak)
	report("empty-peer", empty)
	report("restore-peer", empty+restore.peerGrowth)
	b.ReportMetric(0, "ns/op")
}
