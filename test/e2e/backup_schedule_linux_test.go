//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target/targettest"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// ctlWithS3 runs cluster-ctl with the credentials of an S3 server, and returns its standard output.
func (p *testPeer) ctlWithS3(server *fixture.S3, args ...string) string {
	p.t.Helper()
	var problems strings.Builder
	cmd := exec.CommandContext(p.t.Context(), ctlBin, append([]string{"--host", loopback(p.ports.rest)}, args...)...)
	cmd.Env, cmd.Stderr = append([]string{"HOME=" + filepath.Dir(p.dir)}, server.Env...), &problems
	out, err := cmd.Output()
	if err != nil {
		p.t.Fatalf("cluster-ctl %s: %v\n%s%s", strings.Join(args, " "), err, out, &problems)
	}
	return string(out)
}

func (p *testPeer) awaitBackup(what string, reached func(api.BackupStatus) bool) (status api.BackupStatus) {
	p.t.Helper()
	eventually(p.t, startTime, what, func(ctx context.Context) (err error) {
		if status, err = p.rest.BackupStatus(ctx); err == nil && !reached(status) {
			text, _ := json.Marshal(status)
			err = fmt.Errorf("the status is %s", text)
		}
		return err
	})
	return status
}

// awaitOutput waits until the output of cluster-ctl has a text, or no longer has it.
func (p *testPeer) awaitOutput(text string, want bool, args ...string) {
	p.t.Helper()
	eventually(p.t, startTime, fmt.Sprintf("%q in the output of %s: %t", text, args, want), func(context.Context) error {
		if out, problems, _ := p.ctl(time.Minute, args...); out == "" || strings.Contains(out, text) != want {
			return fmt.Errorf("it is %s%s", out, problems)
		}
		return nil
	})
}

func (p *testPeer) addEverywhere(size int) {
	p.t.Helper()
	file := filepath.Join(p.t.TempDir(), "content")
	if err := os.WriteFile(file, targettest.Random(size), 0o600); err != nil {
		p.t.Fatal(err)
	}
	p.mustCtl(time.Minute, "add", "--wait", "--replication-min", "-1", "--replication-max", "-1", file)
}

func (p *testPeer) restPage(path string) string {
	p.t.Helper()
	resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", p.ports.rest, path))
	if err != nil {
		p.t.Fatal(err)
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return string(page)
}

func TestScheduledBackupOutlivesItsLeader(t *testing.T) {
	t.Parallel()
	const size = 52 << 20 // several packs; the first to be uploaded may have only the root
	server, c := fixture.StartS3(t, fixture.S3Options{}), newCluster(t, 3, nil)
	asked, location := c.peers[0], server.Location("holdfast")
	asked.addEverywhere(size)
	set := []string{"backup", "schedule", "set", "--target", location, "--every", "1h"}
	asked.ctlWithS3(server, append(set, "--limit-rate", "3MiB")...)
	began := asked.awaitBackup("the leader has uploaded a pack", func(s api.BackupStatus) bool {
		indexes, _ := filepath.Glob(filepath.Join(server.Dir, "holdfast", "index", "*", "*.idx"))
		return len(indexes) > 0 && s.Running != nil && s.Running.Bytes > 0 && s.Last == nil
	})
	leader := slices.IndexFunc(c.peers, func(p *testPeer) bool { return p.id == began.Running.Peer })
	first, asked := c.peers[leader], c.peers[(leader+1)%len(c.peers)]
	first.kill()
	asked.awaitBackup("the next leader resumes", func(s api.BackupStatus) bool {
		return s.Running != nil && s.Running.Peer != first.id && s.Running.Bytes > 0
	})
	asked.mustCtl(time.Minute, "backup", "schedule", "set", "--clear", "limit-rate") // the credentials stay
	status := asked.awaitBackup("it finishes without the limit", func(s api.BackupStatus) bool { return !s.Pending })
	if last := status.Last; status.Error != "" || last == nil || last.Pins != 1 || last.Incomplete != 0 || last.Bytes < size || last.NewBytes >= last.Bytes {
		t.Fatalf("the status is %+v with the snapshot %+v", status, last)
	}
	asked.ctlWithS3(server, "backup", "verify", "--target", location)

	seen := asked.mustCtl(time.Minute, "audit") + asked.restPage("/backup/status") + asked.restPage("/ui/backups")
	if !strings.Contains(seen, "backup_schedule_put") || !strings.Contains(seen, "Last snapshot") {
		t.Errorf("the audit log and the dashboard show\n%s", seen)
	}
	for _, p := range c.peers {
		if strings.Contains(seen, fixture.S3SecretKey) || len(p.logLines(fixture.S3SecretKey)) > 0 {
			t.Errorf("the secret key is in a response or in the log of %s", p.name)
		}
	}
	c.noPanic()
}

func TestScheduledBackupToADirectory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, map[string]string{"CLUSTER_BACKUP_FOLDER": "pinsets"})
	p, dir := c.peers[0], filepath.Join(t.TempDir(), "backup")
	p.addEverywhere(1 << 20)
	for want, flags := range map[string][]string{
		"--every must be":        {"--target", dir, "--every", "5s"},
		"does not name a server": {"--target", "s3://bucket", "--every", "1h"},
		"AWS_ACCESS_KEY_ID":      {"--target", "s3:http://127.0.0.1/bucket", "--every", "1h"},
		"recipient":              {"--target", dir, "--every", "1h", "--recipient", "age1wrong"},
	} {
		_, problems, _ := p.ctl(time.Minute, append([]string{"backup", "schedule", "set"}, flags...)...)
		if _, err := os.Stat(dir); err == nil || !strings.Contains(problems, want) {
			t.Errorf("%s created the directory, or said %q", flags, problems)
		}
	}
	if _, notes, err := p.ctl(time.Minute, "backup", "schedule", "set", "--target", dir, "--every", "1d", "--keep-last", "1"); err != nil || !strings.Contains(notes, "every voter") {
		t.Fatalf("%v: %s", err, notes)
	}
	first := p.awaitBackup("the first backup and its prune end", func(s api.BackupStatus) bool {
		return !s.LastSuccess.IsZero() && len(p.logLines("pruned the backup")) > 0
	})

	if err := os.Rename(dir, dir+".unmounted"); err != nil {
		t.Fatal(err)
	}
	if _, problems, err := p.ctl(time.Minute, "backup", "schedule", "run", "--wait"); err == nil || !strings.Contains(problems, "is mounted") {
		t.Errorf("without the directory: %v: %s", err, problems)
	}
	if _, problems, err := p.ctl(time.Minute, "backup", "schedule", "set", "--target", dir); err == nil || !strings.Contains(problems, "--clear archive") {
		t.Errorf("setting the schedule without the directory: %v: %s", err, problems)
	}
	p.awaitOutput("scheduled content backups", true, "health", "check")
	if metrics := p.restPage("/metrics"); !regexp.MustCompile(`(?s)alert\w*\{\w+="content_backup"\} 1.*holdfast_backup_last_success_timestamp_seconds 1\.`).MatchString(metrics) {
		t.Errorf("the metrics are\n%s", metrics)
	}
	if err := os.Rename(dir+".unmounted", dir); err != nil { // fails if the leader has created the directory
		t.Fatal(err)
	}
	p.mustCtl(time.Minute, "backup", "schedule", "run", "--wait")
	p.awaitOutput("scheduled content backups", false, "health", "check")
	p.awaitOutput(first.Last.ID, false, "backup", "ls", "--target", dir)
	if out := p.mustCtl(time.Minute, "backup", "schedule", "set", "--every", "12h"); !strings.Contains(out, "12h") || !strings.Contains(out, "last 1") {
		t.Errorf("after a change of the interval:\n%s", out)
	}

	p.awaitOutput("backup.folder", true, "peers", "rm", "--warnings-only", p.name)
	p.mustCtl(time.Minute, "backup", "schedule", "rm")
	p.awaitOutput("no backup schedule", true, "backup", "status")
	c.noPanic()
}
