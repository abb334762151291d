//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pipedCommands leave a peer with the one pin that they find.
var pipedCommands = []string{
	"add --cid-version 1 --name one FILE", "add --cid-version 1 -Q FILE", "pin add --name one --expire-in 1h --protect --wait CID",
	"pin rm CID", "pin rm --dry-run CID", "pin add --force --no-status --name one CID", "pin add --from LIST", "pin rm --dry-run --from LIST",
	"pin rm --wait CID", "pin ls CID", "status CID", "pin add --name one --wait CID", "pin update --wait CID CID",
	"id", "version", "peers ls", "pin ls", "pin ls --size", "pin ls --count", "pin explain CID", "status", "status --filter pinned",
	"usage --name one", "repair status", "scrub status", "policy status", "policy diff", "maintenance status",
	"maintenance on --for 1h", "maintenance off", "rebalance status", "health alerts", "health ready", "health metrics", "ipfs pins",
}

// rewordedCommands print other words than in lastRelease. Those of rewordedByPeer include explanations that
// the peer words, which may change in any release.
var (
	rewordedCommands = []string{"pin rm --dry-run CID", "pin rm --dry-run --from LIST", "repair status", "scrub status", "policy status"}
	rewordedByPeer   = []string{"pin explain CID", "usage --name one"}
)

// varying matches what differs between two runs: IDs, times, sizes, commits and the width of columns.
var varying = regexp.MustCompile(`( \(\w+(-dirty)?\))|[\w.,:-]*\d[\w.,:-]*( [KMGT]?i?B)?| +`)

// pipedOutput returns the exit code and standard output of each command.
func pipedOutput(t *testing.T, p *testPeer, ctl string) map[string]string {
	dir, one := t.TempDir(), newOneCID(p, "piped")
	names := strings.NewReplacer("CID", one.cid.String(), "FILE", "file", "LIST", "list")
	for name, content := range map[string]string{"file": one.content, "list": one.cid.String()} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	outputs := map[string]string{}
	for _, line := range pipedCommands {
		ctx, cancel := context.WithTimeout(t.Context(), startTime)
		cmd := exec.CommandContext(ctx, ctl, append([]string{"--host", loopback(p.ports.rest)}, strings.Fields(names.Replace(line))...)...)
		cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir}
		out, err := cmd.Output()
		if cancel(); exitCode(err) == 1 {
			t.Errorf("%s %s is not a valid command", ctl, line)
		}
		var lines []string
		for text := range strings.Lines(string(out)) {
			text = strings.Replace(text, " 1 pin queued", " 0 pins queued", 1) // the last report may count the test's pin
			lines = append(lines, strings.Join(strings.Fields(varying.ReplaceAllString(text, " ")), " "))
		}
		outputs[line] = fmt.Sprintf("exit %d\n%s", exitCode(err), strings.Join(lines, "\n"))
	}
	return outputs
}

// Piped output has the words and lines of the releases since claimsRelease. The one before worded some commands
// differently, and its cluster-ctl still prints those words with a peer of this tree.
func TestReleasePipedOutput(t *testing.T) {
	t.Parallel()
	peers := startReleases(t)
	compare := func(what string, want, got map[string]string, except []string) {
		for _, line := range pipedCommands {
			if got[line] != want[line] && (!slices.Contains(except, line) || got[line][:len("exit 0")] != want[line][:len("exit 0")]) {
				t.Errorf("%s: %s printed\n%s\nand prints\n%s", what, line, want[line], got[line])
			}
		}
	}
	current := pipedOutput(t, peers[""], ctlBin)
	for _, release := range builtSince(claimsRelease) {
		compare(release, pipedOutput(t, peers[release], releaseProgram(t, release, "cluster-ctl")), current, rewordedByPeer)
	}
	if peers[lastRelease] != nil {
		olderCtl := releaseProgram(t, lastRelease, "cluster-ctl")
		older := pipedOutput(t, peers[lastRelease], olderCtl)
		compare(lastRelease, older, current, slices.Concat(rewordedCommands, rewordedByPeer))
		compare("the client of "+lastRelease, older, pipedOutput(t, peers[""], olderCtl), rewordedByPeer)
	}

	// Released clients do not read the field that marks a CAR as incomplete.
	for release, flag := range map[string]string{lastRelease: "--no-pin", claimsRelease: "-Q"} {
		t.Run("incomplete CAR of "+release, func(t *testing.T) {
			out, err := exec.CommandContext(t.Context(), releaseProgram(t, release, "cluster-ctl"), "--host", loopback(peers[""].ports.rest),
				"add", "--format", "car", flag, "testdata/input/split-1.car").CombinedOutput()
			if err == nil || !strings.Contains(string(out), "incomplete") {
				t.Errorf("the client of %s added an incomplete CAR: %v\n%s", release, err, out)
			}
		})
	}
}
