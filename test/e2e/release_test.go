//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The releases whose data and clients must keep working; see .ci/build-releases.
const (
	firstRelease  = "bd7d4ba"  // log commands of version 1, blocks in Pebble
	lastRelease   = "69fcfb8"  // log commands of version 7, blocks in pack files
	claimsRelease = "143d6d8e" // log commands of version 9, claims and events
	shardsRelease = "86abade4" // log commands of version 17, records, shards, stripes, disks and content backups
	configRelease = "31f59c8c" // log commands of version 18, small blocks in packs and cluster-wide settings
)

var allReleases = []string{firstRelease, lastRelease, claimsRelease, shardsRelease, configRelease}

// olderReleases are built only by 'make release-check'. Other runs test their stored data.
var olderReleases = allReleases[:len(allReleases)-2]

// notBuilt reports whether release is one of olderReleases and absent from RELEASES.
func notBuilt(release string) bool {
	_, err := os.Stat(filepath.Join(os.Getenv("RELEASES"), release))
	return os.IsNotExist(err) && slices.Contains(olderReleases, release)
}

// releaseProgram returns the path of cluster-service or cluster-ctl of a release.
// It skips the test if RELEASES is not set or lacks an older release, and fails it if one of the last two is missing.
func releaseProgram(t testing.TB, release, program string) string {
	t.Helper()
	releases := os.Getenv("RELEASES")
	if releases == "" {
		t.Skip("RELEASES is not set; run 'make release-check'")
	}
	if notBuilt(release) {
		t.Skipf("release %s is not built; run 'make release-check'", release)
	}
	path := filepath.Join(releases, release, "bin", program)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("release %s is required; run .ci/build-releases: %v", release, err)
	}
	return path
}

// eachRelease runs a parallel subtest for every release.
func eachRelease(t *testing.T, test func(t *testing.T, release string)) {
	eachReleaseSince(t, firstRelease, test)
}

// releasesSince returns oldest and the releases after it.
func releasesSince(oldest string) []string {
	return slices.Clone(allReleases[slices.Index(allReleases, oldest):])
}

// builtSince is releasesSince without the older releases that are not built.
func builtSince(oldest string) []string { return slices.DeleteFunc(releasesSince(oldest), notBuilt) }

func eachReleaseSince(t *testing.T, oldest string, test func(t *testing.T, release string)) {
	t.Parallel()
	for _, release := range releasesSince(oldest) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			test(t, release)
		})
	}
}

// newPeerOf initializes a one-peer cluster that runs a release, or this tree if release is "".
func newPeerOf(t *testing.T, release, base, name string) *testPeer {
	t.Helper()
	p := newPeer(t, base, name, nil)
	if release != "" {
		p.program = releaseProgram(t, release, "cluster-service")
	}
	p.mustService("init", "--private")
	return p
}

// ctlOf runs the given cluster-ctl against the peer and returns all its output.
func (p *testPeer) ctlOf(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, append([]string{"--host", loopback(p.ports.rest)}, args...)...)
	cmd.Env = []string{"HOME=" + filepath.Dir(p.dir)}
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// settingValues returns the JSON value of each setting, as "config show" prints it.
func (p *testPeer) settingValues() map[string]string {
	p.t.Helper()
	out := p.mustService("config", "show", "--enc", "json")
	var lines []struct {
		Key   string
		Value json.RawMessage
	}
	// Warnings precede the JSON.
	if err := json.Unmarshal([]byte(out[strings.Index("\n"+out, "\n["):]), &lines); err != nil || len(lines) == 0 {
		p.t.Fatalf("config show: %v\n%s", err, out)
	}
	values := map[string]string{}
	for _, line := range lines {
		values[line.Key] = string(line.Value)
	}
	return values
}

const releaseSettings = `{
	"replication": {"min": 1, "max": 3},
	"ipfs": {"public": false, "storage_max": "1.5TB"},
	"repair": {"below_max_grace": "1h30m"},
	"backup": {"folder": "backups", "interval": "1m", "keep": 3},
	"tags": {"zone": "eu-1", "rack": "7"}
}`

// A data directory, an export and a backup written by a release open complete,
// also after kill -9, and the settings keep their values.
func TestReleaseData(t *testing.T) {
	eachRelease(t, func(t *testing.T, release string) {
		p, random := newPeerOf(t, release, workDir(t), "old"), seeded(t)
		writeReleaseData(t, p, func(content []byte) {
			for k := range content {
				content[k] = byte(random.Uint32())
			}
		}).check(t, p)
	})
}

// The files that a release leaves beside its data directory.
const (
	releaseExport = "export.ndjson"
	releaseBackup = "backup.ndjson.gz"
)

// smallBlockBytes is the size of the file that writeReleaseData adds in small blocks.
const smallBlockBytes = 4 << 20

// releaseData is what a peer of a release had when it was killed.
type releaseData struct {
	Pins     map[string]string // JSON by CID
	Settings map[string]string
	Files    map[string]string // SHA-256 by CID
}

// writeReleaseData runs the release of a new peer, adds content from fill and kills the peer.
func writeReleaseData(t *testing.T, p *testPeer, fill func(content []byte)) releaseData {
	base := filepath.Dir(p.dir)
	p.startReady()
	files := addVariedFiles(t, p, fill)
	p.mustService("state", "export", "-f", filepath.Join(base, releaseExport))
	if _, err := p.stop(time.Minute); err != nil {
		t.Fatal(err)
	}

	if err := os.WriteFile(filepath.Join(p.dir, "service.json"), []byte(releaseSettings), 0o600); err != nil {
		t.Fatal(err)
	}
	p.startReady()
	// The link outlasts the rotation of backups.
	if err := os.Link(waitForBackup(t, filepath.Join(p.dir, "backups")), filepath.Join(base, releaseBackup)); err != nil {
		t.Fatal(err)
	}
	content, params := make([]byte, smallBlockBytes), api.NewAddParams()
	fill(content)
	params.Chunker = "size-16384"
	id, err := p.addBytes(t.Context(), content, params)
	if err != nil {
		t.Fatal(err)
	}
	files[id.String()] = fmt.Sprintf("%x", sha256.Sum256(content))
	settings := p.settingValues()
	pins, err := p.pinset(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p.kill()
	return releaseData{Pins: pins, Settings: settings, Files: files}
}

// check starts this tree on the peer's data directory, and imports the export and the backup into new peers.
func (d releaseData) check(t *testing.T, p *testPeer) {
	p.program = ""
	now := p.settingValues()
	for key, value := range d.Settings {
		if now[key] != value {
			t.Errorf("setting %s was %s and is %s", key, value, now[key])
		}
	}
	p.startReady()
	upgraded, err := p.pinset(t.Context())
	if err == nil {
		err = samePins(d.Pins, upgraded)
	}
	if err != nil {
		t.Errorf("the pinset after the upgrade: %v", err)
	}
	p.mustCtl(time.Minute, "ipfs", "gc")
	d.checkFiles(t, p)

	base := filepath.Dir(p.dir)
	export := filepath.Join(base, releaseExport)
	for i, file := range []string{export, filepath.Join(base, releaseBackup)} {
		fresh := newPeerOf(t, "", base, fmt.Sprint("fresh", i))
		fresh.startReady()
		fresh.mustService("state", "import", file)
		again := filepath.Join(base, fmt.Sprint("again", i))
		fresh.mustService("state", "export", "-f", again)
		if err := samePins(pinOptionsIn(t, export), pinOptionsIn(t, again)); err != nil {
			t.Errorf("after the import of %s: %v", file, err)
		}
		fresh.kill()
	}
}

func (d releaseData) checkFiles(t *testing.T, p *testPeer) {
	t.Helper()
	for id, want := range d.Files {
		if got, err := p.cat(t.Context(), id); err != nil || fmt.Sprintf("%x", sha256.Sum256(got)) != want {
			t.Fatalf("%s: the %d bytes read are not the file: %v", id, len(got), err)
		}
	}
	p.checkIntact()
}

// addVariedFiles adds files from one byte to several blocks, with pin options, and
// returns their SHA-256 by CID.
func addVariedFiles(t *testing.T, p *testPeer, fill func(content []byte)) map[string]string {
	t.Helper()
	files := map[string]string{}
	for i, size := range []int{1, 4 << 10, 100 << 10, 256 << 10, 3 << 20} {
		content := make([]byte, size)
		fill(content)
		params := api.NewAddParams()
		params.Name, params.Metadata = fmt.Sprintf("файл, \"%d\"", i), map[string]string{"size": fmt.Sprint(size)}
		params.CidVersion, params.RawLeaves = i%2, i%2 == 1
		if i == 2 {
			params.ExpireAt = time.Now().AddDate(100, 0, 0) // stored pins must not expire
		}
		var id api.Cid
		// The first release refuses adds until it has measured its node's free space again.
		eventually(t, startTime, "an add", func(ctx context.Context) (err error) {
			id, err = p.addBytes(ctx, content, params)
			return err
		})
		files[id.String()] = fmt.Sprintf("%x", sha256.Sum256(content))
	}
	return files
}

func waitForBackup(t *testing.T, dir string) (path string) {
	t.Helper()
	eventually(t, startTime, "a backup is written", func(context.Context) error {
		found, err := filepath.Glob(filepath.Join(dir, "pins-*.gz")) // not the file that is being written
		if err != nil || len(found) == 0 {
			return fmt.Errorf("none in %s: %v", dir, err)
		}
		path = found[0]
		return nil
	})
	return path
}

// pinOptionsIn returns the options and creation time of each pin of an export.
func pinOptionsIn(t *testing.T, path string) map[string]string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for line := range bytes.Lines(data) {
		var pin api.Pin
		if err := json.Unmarshal(line, &pin); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		out[pin.Cid.String()] = pin.Query().Encode() + " " + pin.Timestamp.UTC().String()
	}
	return out
}

// The daily commands work with an old client and a new peer, and the other way round.
func TestReleaseClients(t *testing.T) {
	eachRelease(t, func(t *testing.T, release string) {
		base := workDir(t)
		current, old := newPeerOf(t, "", base, "new"), newPeerOf(t, release, base, "old")
		current.start()
		old.startReady()
		current.waitReady(startTime)
		dailyCommands(t, current, releaseProgram(t, release, "cluster-ctl"))
		dailyCommands(t, old, ctlBin)

		// A new option works or is refused. It is never ignored.
		id, err := old.addBytes(t.Context(), []byte("kept"), api.NewAddParams())
		if err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{{"pin", "rm", "--dry-run"}, {"pin", "add", "--protect"}, {"pin", "add", "--protect", "--max-size", "1GB"}} {
			out, err := old.ctlOf(ctlBin, append(args, id.String())...)
			if refused := err != nil && strings.Contains(out, "would ignore"); refused != (release == firstRelease) || err != nil && !refused {
				t.Errorf("%v: %v\n%s", args, err, out)
			}
		}
		if pin, err := old.rest.Allocation(t.Context(), id); err != nil || pin.Protect != (release != firstRelease) {
			t.Errorf("the pin is now %+v: %v", pin, err)
		}
	})
}

func dailyCommands(t *testing.T, p *testPeer, ctl string) {
	t.Helper()
	run := func(want string, args ...string) string {
		t.Helper()
		out, err := p.ctlOf(ctl, args...)
		if err != nil || !strings.Contains(out, want) {
			t.Fatalf("%s %v at peer %s: %v, want %q in\n%s", ctl, args, p.name, err, want, out)
		}
		return out
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte("across releases"), 0o600); err != nil {
		t.Fatal(err)
	}
	id := strings.Fields(run("Qm", "add", "-Q", "--wait", "--name", "first", file))[0]
	run(p.name, "id")
	run(p.name, "peers", "ls")
	release, err := p.rest.Version(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	run(release.Version, "version")
	run("PINNED", "status", id)
	run("PINNED", "pin", "add", "--wait", "--name", "second", "--metadata", "a=b", "--expire-in", "2h", id)
	run(`"second"`, "--enc", "json", "pin", "ls")
	run(id, "recover", id)
	run("", "health", "alerts")
	run("", "pin", "rm", id)
	run("", "ipfs", "gc")
	if pins, err := p.pinset(t.Context()); err != nil || len(pins) > 0 {
		t.Errorf("after pin rm peer %s has %v: %v", p.name, pins, err)
	}
}
