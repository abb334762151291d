//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

var commandInManual = regexp.MustCompile("(?m)^ *\\$ (.+)$|`(cluster-ctl [^`]+)`")

// manualSection returns a function that finds, below a heading, the first command that contains a text. It replaces
// the given pairs of placeholders and values, and omits sudo.
func manualSection(t *testing.T, page, heading string) func(text string, pairs ...string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(repoRoot, "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(content), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	return func(text string, pairs ...string) string {
		t.Helper()
		for _, match := range commandInManual.FindAllStringSubmatch(section, -1) {
			if command := match[1] + match[2]; strings.Contains(command, text) {
				return strings.NewReplacer(append(pairs, "sudo -u holdfast ", "", "sudo ", "")...).Replace(command)
			}
		}
		t.Fatalf("%s has no command with %q below %q", page, text, heading)
		return ""
	}
}

// These jobs of the manual change too much to run in test/docs, whose pages share a cluster. They run in sequence,
// so the new machine needs the rotated secret and the new password, and the backup outlasts the peer that made it.
func TestOperatorFollowsTheManual(t *testing.T) {
	t.Parallel()
	fixture.Need(t, "age-keygen")
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), ClusterUsers: true})
	lost := d.Alice.Shell(`echo lost | cluster-ctl add -Q -`)
	kept := d.Bob.Shell(`echo kept | cluster-ctl add -Q --replication 3 -`)

	backup := manualSection(t, "operations/backup.md", "Set the schedule")
	d.Admin.Env = append(d.Admin.Env, "CLUSTER_CTL_BACKUP_TARGET="+t.TempDir())
	for _, text := range []string{"age-keygen -o", "age-keygen -y", "schedule set"} {
		d.Admin.Shell(backup(text))
	}
	d.Admin.Shell(manualSection(t, "operations/backup.md", "When a backup fails")("schedule run"))
	d.Admin.Shell(manualSection(t, "operations/backup.md", "Check the backup")("verify"))
	d.Admin.Shell("echo password-of-ann >password.txt; " + manualSection(t, "operations/settings.md", "Change a password")("config set"))
	d.Admin.Shell(manualSection(t, "operations/secrets.md", "The cluster secret")("rotate"))
	d.Alice.Run("cluster-ctl", "pin", "rm", "--wait", lost)

	replaceFirstMachine(t, d)
	d.Peers[0].Run("curl", "-fsS", "-u", "ann:password-of-ann", "http://127.0.0.1:9094/id")

	d.Admin.Run("cluster-ctl", "ipfs", "gc")
	restore := manualSection(t, "operations/restore.md", "Restore a pin")
	values := []string{"acme", "alice", "CID", lost, "SNAPSHOT", "latest"}
	d.Admin.Shell(restore("backup ls SNAPSHOT", values...) + " | grep " + lost)
	d.Admin.Shell(restore("backup restore", values...))
	d.Alice.Shell("cluster-ctl pin ls " + lost + "; cluster-ctl cat " + lost + " | grep -x lost")
	d.Bob.Shell("cluster-ctl cat " + kept + " | grep -x kept")
	d.Admin.Shell(`until curl -fsS "$CLUSTER_URL/id" | grep '"peername":"spare"'; do sleep 0.2; done`)
}

func replaceFirstMachine(t *testing.T, d *fixture.Deployment) {
	t.Helper()
	step := manualSection(t, "operations/maintenance.md", "Replace a machine")
	old, spare := d.Peers[0], d.NewPeer("spare")
	spare.Shell(step("join", "TOKEN", old.Shell(step("token create"))))
	spare.Start()
	d.Balancer.Shell(step("sed", `10\.0\.0\.3`, regexp.QuoteMeta(old.IP), "10.0.0.4", spare.IP, "/etc/nginx/", ""))
	d.RestartBalancer()
	d.Admin.Shell(step("--warnings-only", "PEER_ID", old.ID.String()))
	d.Admin.Shell(step("peers drain", "PEER_ID", old.ID.String()))
	old.Kill()
	d.Peers[0] = spare
	d.WaitHealthy()
}
