//go:build e2e

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The same scripts run against a release and against this tree, with both clients. Every difference in
// exit code, JSON, stored pins or usage must be in the list of corrected results. E2E_SEED generates other scripts.
func TestReleaseDifferential(t *testing.T) {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("E2E_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("E2E_SEED: %v", err)
	}
	reviewed := readCorrections(t)
	eachReleaseSince(t, shardsRelease, func(t *testing.T, release string) {
		generator := scriptGenerator{t: t, random: rand.New(rand.NewPCG(seed, 0)), ctl: releaseProgram(t, release, "cluster-ctl"), help: map[string]string{}}
		scripts := readScripts(t)
		for i := range sized(6, 150) {
			scripts = append(scripts, generator.script(i))
		}
		sides := startSides(t, release)
		for i, s := range scripts {
			if s.operator && i > 0 {
				for _, side := range sides {
					side.peer.kill()
				}
				sides = startSides(t, release)
			}
			if report := compareScript(sides, s, i, reviewed.of(release)); report != "" {
				t.Errorf("E2E_SEED=%d, script %q:\n%s\nCorrect this tree, or add the difference to %s.", seed, s.name, report, correctionsFile)
			}
		}
	})
}

// side is a peer and the cluster-ctl that is used with it.
type side struct {
	name string
	peer *testPeer
	ctl  string

	// For the current script:
	dir, namespace string
	env            []string
	bulkUnpin      bool // it has unpinned in bulk, which puts different CIDs into the trash in any order
}

// startSides returns the release, and then this tree with its own client and with that of the release.
func startSides(t *testing.T, release string) []*side {
	oldCtl := releaseProgram(t, release, "cluster-ctl")
	sides := []*side{
		{name: release, peer: newPeerOf(t, release, t.TempDir(), "peer"), ctl: oldCtl},
		{name: "this tree", peer: newPeerOf(t, "", t.TempDir(), "peer"), ctl: ctlBin},
		{name: "this tree with the old client", peer: newPeerOf(t, "", t.TempDir(), "peer"), ctl: oldCtl},
	}
	for _, s := range sides {
		s.peer.start()
	}
	for _, s := range sides {
		s.peer.waitReady(startTime)
	}
	return sides
}

// compareScript runs a script on all sides, line by line, and describes the first difference that is not reviewed.
// A side leaves the script once its state differs, because all its later results could.
func compareScript(sides []*side, s script, number int, reviewed corrections) (report string) {
	for _, side := range sides {
		side.prepare(s, number)
	}
	release, others := sides[0], slices.Clone(sides[1:])
	for i, line := range s.lines {
		want := release.run(line)
		// Sides that all fail would agree, and test nothing.
		if want["exit"] != "0" && (i == 0 || s.written && release.name == shardsRelease) {
			return fmt.Sprintf("%s fails with %s: %s", line, release.name, release.lastErrors())
		}
		others = slices.DeleteFunc(others, func(other *side) bool {
			differences := want.differences(other.run(line))
			if unknown := reviewed.without(s.lines[:i+1], differences); len(unknown) > 0 {
				report += fmt.Sprintf("%s\nThe last line gives other results with %s than with %s:\n\t%s\n%s\n",
					strings.Join(s.lines[:i+1], "\n"), other.name, release.name, strings.Join(unknown, "\n\t"), release.lastErrors()+other.lastErrors())
				return true
			}
			return slices.ContainsFunc(differences, func(d string) bool { return !strings.HasPrefix(d, "output") })
		})
		if len(others) == 0 {
			break
		}
	}
	return report
}

// scriptFunctions are the commands of a script. Files get past times, since a fresh file makes an add wait.
const scriptFunctions = `
set -o pipefail
admin() { "$CTL" --host "$HOST" --enc json "$@"; }
backup() { "$CTL" --host "$HOST" backup "$1" --target backups "${@:2}" >&2; }
text() { "$CTL" --host "$HOST" --namespace "$NAMESPACE" ${TOKEN:+--force-http --token "$TOKEN"} "$@"; }
ctl() { text --enc json "$@"; }
service() { "$SERVICE" "$@" >&2; }
write() { mkdir -p "$(dirname "$1")" && rm -f "$1" && printf %s "${2:+$NAMESPACE $2}" >"$1" && touch -d "@$((1600000000 + ${#2}))" "$1"; }
`

// prepare gives a script its namespace and directory. The files f0 to f3 have the CIDs $C0 to $C3, whose blocks
// the peer has, and the directory "site" has three small files.
func (s *side) prepare(script script, number int) {
	t := s.peer.t
	s.dir, s.namespace, s.bulkUnpin = t.TempDir(), fmt.Sprint("script", number), false
	token := ""
	if script.operator {
		s.namespace = "default"
	} else {
		s.peer.mustCtl(time.Minute, "namespace", "create", s.namespace)
	}
	if script.customer {
		token = s.peer.mustCtl(time.Minute, "--namespace", s.namespace, "token", "create", "-Q", "--scope", "read,pin,unpin,add,name,purge")
	}
	s.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir, "CTL=" + s.ctl, "HOST=" + loopback(s.peer.ports.rest),
		"NAMESPACE=" + s.namespace, "TOKEN=" + token, "SERVICE=" + s.peer.binary(), "CLUSTER_DIR=" + s.peer.dir}
	for i, size := range []int{10, 100_000, 300_000, 400_000} {
		content, params := make([]byte, size), api.NewAddParams()
		_, _ = rand.NewChaCha8([32]byte{byte(i), byte(number), byte(number >> 8)}).Read(content) // never fails
		params.NoPin = true
		id, err := s.peer.addBytes(t.Context(), content, params)
		if err == nil {
			err = os.WriteFile(filepath.Join(s.dir, fmt.Sprint("f", i)), content, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		s.env = append(s.env, fmt.Sprintf("C%d=%s", i, id))
	}
	s.shell(`touch -d @1600000000 f?; write site/index.html index; write site/a.css style; write site/docs/b.txt text`)
}

func (s *side) shell(line string) (stdout []byte, code int) {
	ctx, cancel := context.WithTimeout(s.peer.t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", scriptFunctions+"{ "+line+"; } 2>.stderr")
	cmd.Dir, cmd.Env, cmd.WaitDelay = s.dir, s.env, time.Second
	stdout, err := cmd.Output()
	return stdout, exitCode(err)
}

func (s *side) lastErrors() string {
	return s.name + ": " + tail(filepath.Join(s.dir, ".stderr"), 10) + "\n"
}

// run runs one line of a script, and waits until the namespace has all the content that it can get.
func (s *side) run(line string) outcome {
	targets := s.targets()
	stdout, code := s.shell(line)
	result := outcome{"exit": strconv.Itoa(code)}
	if line == "ctl trash ls" && s.bulkUnpin && code == 0 {
		stdout = s.sortByCid(stdout)
	}
	if !strings.HasPrefix(line, "text ") && code == 0 {
		result.add("output", stdout)
	}
	eventually(s.peer.t, time.Minute, s.name+" finishes "+line, func(ctx context.Context) error {
		var namespace api.Namespace
		if err := json.Unmarshal(s.get(ctx, "/namespaces/"+s.namespace), &namespace); err != nil {
			return err
		}
		// A pin that exceeds the quota stays pending.
		running, failed := s.countPins(ctx, "queued,pinning"), s.countPins(ctx, "error")
		if running > 0 || namespace.Usage.Pending > 0 && failed == 0 {
			return fmt.Errorf("%d pins are pending, and %d are being fetched", namespace.Usage.Pending, running)
		}
		return nil
	})
	s.awaitRelease(targets)
	s.bulkUnpin = s.bulkUnpin || strings.Contains(line, "pin rm") && strings.Contains(line, "--from")
	for name, route := range map[string]string{"pins": "/allocations?", "trash": "/trash?", "names": "/owned-names?", "namespace": "/namespaces/" + s.namespace} {
		listing := s.get(s.peer.t.Context(), route)
		if name == "trash" && s.bulkUnpin {
			listing = s.sortByCid(listing)
		}
		result.add(name, listing)
	}
	return result
}

// sortByCid reorders the entries of a listing of the trash. Those of one CID keep their order.
func (s *side) sortByCid(listing []byte) (sorted []byte) {
	byCid := map[string][]byte{}
	for decoder := json.NewDecoder(bytes.NewReader(listing)); decoder.More(); {
		var text json.RawMessage
		var entry struct{ Cid string }
		if decoder.Decode(&text) != nil || json.Unmarshal(text, &entry) != nil || entry.Cid == "" {
			s.peer.t.Fatalf("%s: an entry has no CID: %s", s.name, listing)
		}
		byCid[entry.Cid] = append(byCid[entry.Cid], text...)
	}
	for _, id := range slices.Sorted(maps.Keys(byCid)) {
		sorted = append(sorted, byCid[id]...)
	}
	return sorted
}

// targets returns the paths that the names of the namespace pin.
func (s *side) targets() (paths []api.Path) {
	for _, name := range getAll[api.OwnedName](s, "/owned-names?") {
		if name.Pinned {
			paths = append(paths, name.Path)
		}
	}
	return paths
}

// awaitRelease waits until the leader has given an expiry to those of the earlier targets that no name pins now.
// Another pin of the same CID can hide the expiry, so the wait ends without an error.
func (s *side) awaitRelease(earlier []api.Path) {
	current := s.targets()
	earlier = slices.DeleteFunc(earlier, func(path api.Path) bool { return slices.Contains(current, path) })
	unreleased := func(pin api.Pin) bool {
		return pin.ExpireAt.IsZero() && slices.Contains(earlier, api.Path("/ipfs/"+pin.Cid.String()))
	}
	err := poll(s.peer.t.Context(), 3*time.Second, func(context.Context) error {
		if len(earlier) > 0 && slices.ContainsFunc(getAll[api.Pin](s, "/allocations?"), unreleased) {
			return fmt.Errorf("one of the former targets %v has no expiry", earlier)
		}
		return nil
	})
	if err != nil {
		s.peer.t.Logf("%s: %v", s.name, err)
	}
}

// getAll reads a listing that has one value on each line.
func getAll[T api.OwnedName | api.Pin](s *side, route string) (all []T) {
	for decoder := json.NewDecoder(bytes.NewReader(s.get(s.peer.t.Context(), route))); decoder.More(); {
		var one T
		if err := decoder.Decode(&one); err != nil {
			s.peer.t.Fatalf("%s: GET %s: %v", s.name, route, err)
		}
		all = append(all, one)
	}
	return all
}

func (s *side) countPins(ctx context.Context, statuses string) int {
	return bytes.Count(s.get(ctx, "/pins?filter="+statuses), []byte(`"peer_map"`))
}

// get returns the body of a response of the REST API. A route with a query is read in the script's namespace.
func (s *side) get(ctx context.Context, route string) []byte {
	if strings.Contains(route, "?") {
		route += "&namespace=" + s.namespace
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", s.peer.ports.rest, route), nil)
	if err != nil {
		s.peer.t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		s.peer.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= http.StatusBadRequest {
		s.peer.t.Fatalf("%s: GET %s: %s, %v: %s", s.name, route, response.Status, err, body)
	}
	return body
}
