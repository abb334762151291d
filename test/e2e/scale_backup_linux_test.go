//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// BenchmarkBackup compares content backups with restic on the same random files, each of which is a pin:
// BACKUP_FILES (default 1,000) of up to 8 KiB, and files of 64 MiB up to BACKUP_MIB (default 128) in all. The
// clusters have BACKUP_PEERS peers (default 1). Figures are medians of BACKUP_ROUNDS (default 1), in each of
// which both programs start with an empty target and cache. Times include a sync. Speed ratios above 1 are in our favour.
func BenchmarkBackup(b *testing.B) {
	fixture.Need(b, "restic")
	peers, dir := int(envNumber(b, "BACKUP_PEERS", 1)), workDir(b)
	files := filepath.Join(dir, "files")
	size := writeRandomFiles(b, files, 0, envNumber(b, "BACKUP_FILES", 1000), envNumber(b, "BACKUP_MIB", 128)<<20)
	source := newClusterOf(b, "", peers, nil)
	pinEachFile(source.peers[0], files)
	figures := map[string][]float64{}
	note := func(unit string, value float64) { figures[unit] = append(figures[unit], value) }
	compare := func(work string, ours, theirs cost) {
		note(work+"-ratio", theirs.took.Seconds()/ours.took.Seconds())
		note(work+"-s", ours.took.Seconds())
		note(work+"-restic-s", theirs.took.Seconds())
		note(work+"-ctl-MiB", float64(ours.peak>>20))
		note(work+"-restic-MiB", float64(theirs.peak>>20))
		note(work+"-peer-extra-MiB", float64(ours.peerGrowth>>20))
	}
	for round := range envNumber(b, "BACKUP_ROUNDS", 1) {
		work := filepath.Join(dir, fmt.Sprint("round", round))
		archive := filepath.Join(work, "archive")
		restic := func(args ...string) cost {
			cmd := exec.CommandContext(b.Context(), "restic", append([]string{"--quiet", "--repo", work + "/restic", "--cache-dir", work + "/cache"}, args...)...)
			cmd.Env = []string{"RESTIC_PASSWORD=benchmark"}
			return measure(b, cmd, nil)
		}
		restic("init")
		tool := newBackupTool(source.peers[0], archive)
		compare("backup", measure(b, tool.command("run"), source), restic("backup", files))
		note("archive/bytes", float64(treeSize(b, archive))/float64(size))
		again := measure(b, tool.command("run"), source)
		var unchanged api.BackupSnapshot
		if err := json.Unmarshal(again.output, &unchanged); err != nil || unchanged.NewBlocks > 0 || unchanged.Bytes < size {
			b.Fatalf("an unchanged run gave %s", again.output)
		}
		compare("unchanged", again, restic("backup", files))
		restored := newClusterOf(b, "", peers, nil)
		compare("restore", measure(b, newBackupTool(restored.peers[0], archive).command("restore", "latest"), restored),
			restic("restore", "latest", "--target", work+"/restored"))
		for _, p := range restored.peers {
			p.kill()
		}
		_, _ = os.RemoveAll(work), os.RemoveAll(restored.base) // only to save space
	}
	for unit, values := range figures {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], unit)
	}
	b.ReportMetric(0, "ns/op")
}

// writeRandomFiles returns the size of the files.
func writeRandomFiles(b *testing.B, dir string, seed byte, small, total uint64) (size uint64) {
	content := rand.NewChaCha8([32]byte{41, seed})
	for i := uint64(0); i < small || size < total; i++ {
		length := 64 + content.Uint64()%(8<<10-64)
		if i >= small {
			length = min(64<<20, total-size)
		}
		data, path := make([]byte, length), filepath.Join(dir, fmt.Sprint(i/1000), fmt.Sprint(i, ".bin"))
		_, _ = io.ReadFull(content, data)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			b.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			b.Fatal(err)
		}
		size += length
	}
	return size
}

// pinEachFile adds a directory, and then replaces its pin by one for each file.
func pinEachFile(p *testPeer, dir string) {
	var cids []string
	var root string
	for line := range strings.Lines(p.mustCtl(time.Hour, "add", "-r", "--cid-version", "1", dir)) {
		if fields := strings.Fields(line); strings.HasSuffix(fields[2], ".bin") {
			cids = append(cids, fields[1])
		} else {
			root = fields[1]
		}
	}
	list := dir + ".txt"
	if err := os.WriteFile(list, []byte(strings.Join(cids, "\n")), 0o600); err != nil {
		p.t.Fatal(err)
	}
	p.mustCtl(time.Hour, "pin", "add", "--wait", "--from", list)
	p.mustCtl(time.Minute, "pin", "rm", root)
}

func treeSize(b *testing.B, dir string) (size int64) {
	if err := filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		return err
	}); err != nil {
		b.Fatal(err)
	}
	return size
}

// cost is what a command took. Memory is resident and anonymous, so without the program's code, and in bytes.
type cost struct {
	took             time.Duration
	peak, peerGrowth int64
	output           []byte
}

// measure runs a command, and samples its memory and that of the cluster's peers. c may be nil.
func measure(b *testing.B, cmd *exec.Cmd, c *testCluster) (out cost) {
	before := map[int]int64{}
	if c != nil {
		for _, p := range c.peers {
			before[p.cmd.Process.Pid] = anonymousMemory(p.cmd.Process.Pid)
		}
	}
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	syscall.Sync()
	began, ended := time.Now(), make(chan error, 1)
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	go func() { ended <- cmd.Wait() }()
	for samples := time.Tick(20 * time.Millisecond); ; {
		select {
		case <-samples:
			out.peak = max(out.peak, anonymousMemory(cmd.Process.Pid))
			for pid, initial := range before {
				out.peerGrowth = max(out.peerGrowth, anonymousMemory(pid)-initial)
			}
		case err := <-ended:
			if err != nil {
				b.Fatalf("%v: %v\n%s%s", cmd.Args, err, &stdout, &stderr)
			}
			syscall.Sync()
			out.took, out.output = time.Since(began), stdout.Bytes()
			return out
		}
	}
}

// anonymousMemory returns 0 for a process that has ended.
func anonymousMemory(pid int) (size int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	_, _ = fmt.Sscan(rest, &size)
	return size << 10
}
