//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/state"
)

// The commits of the releases.
const (
	release01 = "bd7d4ba"  // log commands of version 1, blocks in Pebble
	release02 = "69fcfb8"  // version 7, blocks in pack files
	release03 = "143d6d8e" // version 9, claims and events
	release04 = "86abade4" // version 17, records, shards, stripes, disks and content backups
	release05 = "31f59c8c" // version 18, small blocks in packs and cluster-wide settings
	release06 = "14f33755" // version 18, new defaults in marker files
)

var allReleases = []string{release01, release02, release03, release04, release05, release06}

// releasesSince returns oldest and the releases after it.
func releasesSince(oldest string) []string { return allReleases[slices.Index(allReleases, oldest):] }

// recordedKinds names the recordings. Add new ones at the end, because the position decides the ports.
var recordedKinds = []string{"data", "customers", "logs", "snapshot", "storage", "config", "conversions", "replacements", "overcharge"}

// A recording is a cluster that a release has filled and that was then killed. Its data directories are in
// testdata/releases, with a T that says what they must hold. So no test has to build an old release.
type recording[T any] struct {
	kind     string   // one of recordedKinds
	releases []string // those that have such a recording
	peers    []string // names, at most five
	settings func(name string) map[string]string
	write    func(t *testing.T, c *testCluster) T // fills the running cluster of a release
}

const expectedFile = "expected.json"

// each calls check, in a parallel subtest for each release, with its stopped peers. They start as this tree.
// With RECORD=1 it first makes the recording of the release in RELEASE, if that is missing.
func (r recording[T]) each(t *testing.T, check func(t *testing.T, release string, c *testCluster, want T)) {
	t.Parallel()
	for _, release := range r.releases {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			_, err := os.Stat(r.archive(release))
			if os.IsNotExist(err) && os.Getenv("RECORD") != "" && filepath.Base(os.Getenv("RELEASE")) == release {
				r.record(t, release)
			}
			c, want := r.open(t, release)
			check(t, release, c, want)
			c.noPanic()
		})
	}
}

func (r recording[T]) archive(release string) string {
	return filepath.Join("testdata", "releases", release+"-"+r.kind+".tar.zst")
}

// cluster returns stopped peers in dir. They find one another at the addresses that they have stored, so each
// recording has fixed ports of its own, above those of freePort.
func (r recording[T]) cluster(t *testing.T, release, dir string) *testCluster {
	c := &testCluster{t: t, base: dir}
	for i, name := range r.peers {
		var settings map[string]string
		if r.settings != nil {
			settings = r.settings(name)
		}
		p := newPeer(t, dir, name, settings)
		p.ports.cluster = firstPort + ports + 200*slices.Index(allReleases, release) + 10*slices.Index(recordedKinds, r.kind) + 2*i
		p.ports.swarm = p.ports.cluster + 1
		p.env["CLUSTER_CLUSTER_LISTEN"], p.env["CLUSTER_IPFS_SWARM"] = loopback(p.ports.cluster), loopback(p.ports.swarm)
		c.peers = append(c.peers, p)
	}
	return c
}

func (r recording[T]) record(t *testing.T, release string) {
	c := r.cluster(t, release, t.TempDir())
	for i, p := range c.peers {
		for disk := range strings.FieldsFuncSeq(p.env["CLUSTER_IPFS_DISKS"], func(r rune) bool { return r == ',' }) {
			if err := os.Mkdir(filepath.Join(c.base, filepath.Base(disk)), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if p.program = releaseProgram(t); i == 0 {
			p.mustService("init", "--private")
		} else {
			p.mustService("join", "--private", c.token())
		}
		p.startReady()
	}
	c.waitHealthy()
	want := r.write(t, c)
	c.killRunning()
	text, err := json.MarshalIndent(want, "", "\t")
	if err == nil {
		err = os.WriteFile(filepath.Join(c.base, expectedFile), text, 0o600)
	}
	if err != nil || t.Failed() {
		t.Fatalf("nothing is recorded: %v", err)
	}
	for _, p := range c.peers {
		if err := os.Remove(p.logAt); err != nil {
			t.Fatal(err)
		}
	}
	if err := packRecording(c.base, r.archive(release)); err != nil {
		t.Fatal(err)
	}
}

func (r recording[T]) open(t *testing.T, release string) (c *testCluster, want T) {
	dir := workDir(t)
	if err := unpackRecording(r.archive(release), dir); err != nil {
		t.Fatalf("%v; docs/internals/development.md says how to record a release", err)
	}
	text, err := os.ReadFile(filepath.Join(dir, expectedFile))
	if err == nil {
		err = json.Unmarshal(text, &want)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r.cluster(t, release, dir), want
}

// killRunning kills all running peers at once.
func (c *testCluster) killRunning() {
	running := slices.DeleteFunc(slices.Clone(c.peers), func(p *testPeer) bool { return !p.running() })
	for _, p := range running {
		p.signalKill()
	}
	for _, p := range running {
		<-p.done
	}
}

// startUpgraded starts the peers that are stopped, and waits until the cluster has this tree's version.
func (c *testCluster) startUpgraded() {
	c.t.Helper()
	for _, p := range c.peers {
		if !p.running() {
			p.start()
		}
	}
	for _, p := range c.peers {
		p.waitReady(startTime)
	}
	c.waitHealthy()
	c.awaitNewestVersion()
}

func (c *testCluster) awaitNewestVersion() {
	c.t.Helper()
	for _, p := range c.peers {
		eventually(c.t, startTime, "the cluster version is raised", func(ctx context.Context) error {
			id, err := p.rest.ID(ctx)
			if err == nil && id.ClusterVersion != state.CommandVersion {
				return fmt.Errorf("%s is at %d", p.name, id.ClusterVersion)
			}
			return err
		})
	}
}

// onceSupported repeats a command of cluster-ctl until a new cluster has raised its version far enough for it.
func (p *testPeer) onceSupported(line string) {
	p.t.Helper()
	eventually(p.t, startTime, line, func(context.Context) error {
		if out, err := p.ownCtl(line); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// checkPinset requires that all running peers have the recorded pins, as the JSON of each by its CID.
func (c *testCluster) checkPinset(want map[string]string) {
	c.t.Helper()
	if err := samePins(want, c.samePinset(startTime)); err != nil || len(want) == 0 {
		c.t.Errorf("the %d recorded pins, and those after the upgrade: %v", len(want), err)
	}
}

// importInto starts a new cluster of one peer beside the recorded ones, and runs "state import" with args.
func (c *testCluster) importInto(name string, args ...string) *testPeer {
	c.t.Helper()
	p := newPeer(c.t, c.base, name, nil)
	p.mustService("init", "--private")
	p.startReady()
	p.mustService(append([]string{"state", "import"}, args...)...)
	return p
}
