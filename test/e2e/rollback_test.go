//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const holdVersion = "CLUSTER_CLUSTER_HOLD_VERSION"

// addLarge adds a file with blocks that are large enough for pack files, under a name with a group.
func (p *testPeer) addLarge(random *rand.Rand, into map[api.Cid][]byte) {
	p.t.Helper()
	content := make([]byte, 600<<10)
	for k := range content {
		content[k] = byte(random.Uint32())
	}
	params := api.NewAddParams()
	params.Name = "customer/file"
	eventually(p.t, startTime, "an add", func(ctx context.Context) error {
		id, err := p.addBytes(ctx, content, params)
		if err == nil {
			into[id] = content
		}
		return err
	})
	for id := range into {
		waitStatus(p.t, p, id, api.StatusPinned)
	}
}

// restartWith kills the peer and starts program, or this tree's if "", on its data directory.
func (p *testPeer) restartWith(program string) {
	p.t.Helper()
	p.kill()
	p.program = program
	p.startReady()
}

// hasOnDisk checks that the peer can read the files locally.
func (p *testPeer) hasOnDisk(files map[api.Cid][]byte) {
	p.t.Helper()
	for id, want := range files {
		response, err := p.kubo(p.t.Context(), "cat", "arg", id.String(), "offline", "true")
		if err != nil {
			p.t.Fatalf("%s: cat %s: %v", p.name, id, err)
		}
		got, err := io.ReadAll(response.Body)
		if _ = response.Body.Close(); err != nil || !bytes.Equal(got, want) {
			p.t.Fatalf("%s: read %d of %d bytes of %s: %v", p.name, len(got), len(want), id, err)
		}
	}
}

// The first upgraded peer is rolled back with what it stored meanwhile. Then all are upgraded,
// and no peer takes another's pinset for a diverged one.
func TestRollbackOfTheFirstPeer(t *testing.T) {
	eachRelease(t, func(t *testing.T, release string) {
		random, files := seeded(t), map[api.Cid][]byte{}
		old := releaseProgram(t, release, "cluster-service")
		c := &testCluster{t: t, base: workDir(t)}
		for k := range 3 {
			p := newPeer(t, c.base, fmt.Sprint("peer", k), map[string]string{"CLUSTER_REPLICATION_MIN": "-1", "CLUSTER_REPLICATION_MAX": "-1"})
			if p.program = old; k == 0 {
				p.mustService("init", "--private")
			} else {
				p.mustService("join", "--private", c.token())
			}
			p.startReady()
			c.peers = append(c.peers, p)
		}
		c.waitHealthy()
		first := c.peers[1]
		for _, program := range []string{"", old} {
			first.addLarge(random, files)
			before := maps.Clone(files)
			first.restartWith(program)
			first.hasOnDisk(before)
		}
		first.addLarge(random, files)
		first.mustCtl(time.Minute, "ipfs", "gc")
		first.hasOnDisk(files)

		for _, p := range []*testPeer{first, c.peers[2], c.peers[0]} {
			p.restartWith("")
			p.addLarge(random, files)
		}
		c.waitHealthy()
		c.samePinset(time.Minute)
		for _, p := range c.peers {
			if alert, err := divergedAlert(t.Context(), p); err != nil || alert.Name != "" {
				t.Errorf("%s: %v %s", p.name, err, alert.Message)
			}
			if lines := p.logLines("pinset differs"); len(lines) > 0 {
				t.Errorf("%s: %s", p.name, lines[0])
			}
			p.checkIntact()
		}
		c.noPanic()
	})
}

// With cluster.hold_version even a cluster that is completely upgraded can be rolled back. Without
// it the version is raised, and the first release refuses the data directory.
func TestRollbackWithHeldVersion(t *testing.T) {
	t.Parallel()
	random, files := seeded(t), map[api.Cid][]byte{}
	p := newPeerOf(t, firstRelease, workDir(t), "peer")
	old := p.program
	p.startReady()
	p.addLarge(random, files)

	p.env[holdVersion] = "true"
	p.restartWith("")
	p.addLarge(random, files)
	protect := func(ctx context.Context) error {
		_, err := p.rest.Pin(ctx, rawCid(t, 6, 1), api.PinOptions{Protect: true})
		return err
	}
	if err := protect(t.Context()); err == nil || !strings.Contains(err.Error(), "cluster.hold_version") {
		t.Errorf("an option of a newer version: %v, want a refusal that names the setting", err)
	}
	p.kill()
	export := filepath.Join(t.TempDir(), "export")
	writeExport(t, export, 6, 1)
	p.mustService("state", "import", export) // on a stopped peer, which holds the version too
	p.program = old
	p.startReady()
	p.hasOnDisk(files)

	delete(p.env, holdVersion)
	p.restartWith("")
	eventually(t, startTime, "the version is raised", protect)
	eventually(t, startTime, "pack files are used", func(context.Context) error {
		p.addLarge(random, files)
		_, err := os.Stat(filepath.Join(p.dir, "ipfs", "pebbleds-packs"))
		return err
	})
	p.kill()
	p.program = old
	// After a kill the pinset may not show the raised version yet, but the status store does.
	if out, err := p.service("daemon"); err == nil || !strings.Contains(out, "uses commands of version") && !strings.Contains(out, "use a newer release") {
		t.Errorf("the first release after the version was raised: %v\n%s", err, out)
	}
	p.program = ""
	p.startReady()
	p.hasOnDisk(files)
}
