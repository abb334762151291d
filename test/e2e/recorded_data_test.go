//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const recordedSettings = `{
	"replication": {"min": 1, "max": 3},
	"ipfs": {"public": false, "storage_max": "1.5TB"},
	"repair": {"below_max_grace": "1h30m"},
	"backup": {"folder": "backups", "interval": "1m", "keep": 3},
	"tags": {"zone": "eu-1", "rack": "7"}
}`

// The files that a release leaves beside its data directories.
const (
	recordedExport = "export.ndjson"
	recordedBackup = "backup.ndjson.gz"
)

// smallBlockBytes is the size of the file that recordData adds in small blocks.
const smallBlockBytes = 4 << 20

// recordedData is what a peer of a release had when it was killed.
type recordedData struct {
	Pins     map[string]string // JSON by CID
	Settings map[string]string
	Files    recordedFiles
}

// A data directory, an export and a backup of each release open complete, and the settings keep their values.
// A scrub moves small blocks to packs, which Kubo can import.
func TestRecordedData(t *testing.T) {
	r := recording[recordedData]{kind: "data", releases: allReleases, peers: []string{"old"}, write: recordData}
	r.each(t, func(t *testing.T, release string, c *testCluster, want recordedData) {
		p := c.peers[0]
		want.checkSettings(t, release, p)
		var before int64 // of the packs, unless they have the small blocks already
		if slices.Contains([]string{release02, release03, release04}, release) {
			before = p.packBytes()
		}
		c.startUpgraded()
		c.checkPinset(want.Pins)
		c.collect()
		want.Files.checkStored(t, p)
		p.checkIntact()

		p.migrateBlocks()
		want.Files.checkStored(t, p)
		p.checkIntact()
		// The last 2 MiB may still be queued.
		if moved := p.packBytes() - before; moved < smallBlockBytes/2 {
			t.Errorf("the packs grew by %d bytes, and the small blocks have %d", moved, smallBlockBytes)
		}
		if n, least := p.blocksForKubo(t), smallBlockBytes/2/(16<<10); n < least {
			t.Errorf("Kubo imports %d blocks from the packs, want at least %d", n, least)
		}

		export := filepath.Join(c.base, recordedExport)
		for i, file := range []string{export, filepath.Join(c.base, recordedBackup)} {
			fresh, again := c.importInto(fmt.Sprint("fresh", i), file), filepath.Join(c.base, fmt.Sprint("again", i))
			fresh.mustService("state", "export", "-f", again)
			if err := samePins(pinOptionsIn(t, export), pinOptionsIn(t, again)); err != nil {
				t.Errorf("after the import of %s: %v", file, err)
			}
			fresh.kill()
		}
	})
}

func recordData(t *testing.T, c *testCluster) recordedData {
	p, files := c.peers[0], recordedFiles{}
	for i, size := range []int{1, 4 << 10, 100 << 10, 256 << 10, 3 << 20} {
		params := api.NewAddParams()
		params.Name, params.Metadata = fmt.Sprintf("файл, \"%d\"", i), map[string]string{"size": fmt.Sprint(size)}
		params.CidVersion, params.RawLeaves = i%2, i%2 == 1
		if i == 2 {
			params.ExpireAt = time.Now().AddDate(100, 0, 0) // recorded pins must not expire
		}
		files.add(p, size, params)
	}
	p.mustService("state", "export", "-f", filepath.Join(c.base, recordedExport))
	if _, err := p.stop(time.Minute); err != nil {
		t.Fatal(err)
	}

	if err := os.WriteFile(filepath.Join(p.dir, "service.json"), []byte(recordedSettings), 0o600); err != nil {
		t.Fatal(err)
	}
	p.startReady()
	// The link outlasts the rotation of backups.
	if err := os.Link(waitForBackup(t, filepath.Join(p.dir, "backups")), filepath.Join(c.base, recordedBackup)); err != nil {
		t.Fatal(err)
	}
	params := api.NewAddParams()
	params.Chunker = "size-16384"
	files.add(p, smallBlockBytes, params)
	settings := p.settingValues()
	maps.DeleteFunc(settings, func(_, value string) bool { return strings.Contains(value, "/ip4/127.0.0.1/") }) // each run has its own ports
	return recordedData{Pins: c.samePinset(startTime), Settings: settings, Files: files}
}

func (d recordedData) checkSettings(t *testing.T, release string, p *testPeer) {
	if len(d.Settings) == 0 {
		t.Fatal("the recording has no settings")
	}
	now := p.settingValues()
	for key, value := range d.Settings {
		if now[key] != value {
			t.Errorf("setting %s was %s and is %s", key, value, now[key])
		}
	}
	// Those defaults would open ports and contact services that an older peer did not.
	if got, want := now["ipfs.kubo_defaults"], slices.Contains(releasesSince(release06), release); got != fmt.Sprint(want) {
		t.Errorf("ipfs.kubo_defaults is %s, want %t", got, want)
	}
}

// migrateBlocks scrubs an upgraded peer once it may write packs, collects garbage and restarts it.
func (p *testPeer) migrateBlocks() {
	p.t.Helper()
	eventually(p.t, startTime, "the peer may write packs", func(context.Context) error {
		if _, err := os.Stat(filepath.Join(p.dir, "ipfs", "holdfast-no-packs")); err == nil {
			return errors.New("they are still held back")
		}
		return nil
	})
	p.scrubNow()
	p.mustCtl(time.Minute, "ipfs", "gc")
	p.restartWith("")
}

// blocksForKubo returns the number of blocks that a new Kubo repository has after it imported the peer's packs.
func (p *testPeer) blocksForKubo(t *testing.T) int {
	kubo := kuboUser{t, kuboCLI(t), t.TempDir(), ""}
	kubo.run(nil, "init", "--empty-repo", "--profile", "test,pebbleds")
	kubo.run(nil, append([]string{"dag", "import", "--pin-roots=false"}, glob(t, p.dir, "ipfs/pebbleds-packs/*.car")...)...)
	return len(strings.Fields(kubo.run(nil, "refs", "local")))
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
