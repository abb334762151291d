//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A peer started from an old copy of its data directory forgets what it acknowledged, and forms a
// quorum with a peer that never had those pins. Only the former leader has them.
func TestDivergedPeerResyncs(t *testing.T) {
	t.Parallel()
	for name, later := range map[string]int{"the majority writes more": 40, "the majority writes less": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, nil)
			a, onlyA, common := c.diverge(later)
			if later < len(onlyA) {
				c.dispute(a)
			} else {
				a.start()
			}
			file := c.awaitRescue(a)
			if got := c.samePinset(startTime); len(got) != len(common) {
				t.Fatalf("the pinset has %d pins after the resync, want the majority's %d", len(got), len(common))
			}
			a.mustCtl(time.Minute, "ipfs", "gc")
			a.mustService("state", "import", file)
			if got := c.samePinset(startTime); len(got) != len(common)+len(onlyA) {
				t.Fatalf("the pinset has %d pins after the import, want %d", len(got), len(common)+len(onlyA))
			}
			for id, content := range onlyA {
				if got, err := a.cat(t.Context(), id.String()); err != nil || !bytes.Equal(got, content) {
					t.Errorf("cat %s = %q, %v; want %q", id, got, err, content)
				}
			}
			// The peer votes again: the cluster survives the loss of another one.
			for _, p := range c.peers {
				if p != a {
					p.kill()
					break
				}
			}
			if err := os.RemoveAll(filepath.Dir(file)); err != nil {
				t.Fatal(err)
			}
			eventually(t, startTime, "a write, and no alert", func(ctx context.Context) error {
				if _, err := a.rest.Pin(ctx, rawCid(t, 4, 1), api.PinOptions{}); err != nil {
					return err
				}
				if alert, err := divergedAlert(ctx, a); err != nil || alert.Name != "" {
					return errors.Join(err, fmt.Errorf("alert: %s", alert.Message))
				}
				return nil
			})
			c.noPanic()
		})
	}
}

// diverge leaves the former leader stopped with 20 acknowledged pins that the others lack. The
// others are running and have acknowledged some later pins.
func (c *testCluster) diverge(later int) (leader *testPeer, onlyLeader, common map[api.Cid][]byte) {
	t := c.t
	a := c.leader()
	order := c.alive()
	for i, p := range order {
		if p == a {
			order[0], order[i] = order[i], order[0]
		}
	}
	b, third := order[1], order[2]
	stop := func(p *testPeer) {
		if _, err := p.stop(time.Minute); err != nil {
			t.Fatalf("stop %s: %v", p.name, err)
		}
	}
	run := func(command ...string) {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", command, err, out)
		}
	}
	stop(b)
	run("cp", "-a", "--sparse=always", b.dir, b.dir+".copy")
	b.startReady()
	c.waitHealthy()
	stop(third)
	onlyLeader = a.addNumbered("only the leader has", 20)
	for id := range onlyLeader {
		waitStatus(t, a, id, api.StatusPinned)
	}
	stop(b) // first, so that it does not take over the leadership
	stop(a)
	run("rm", "-r", b.dir)
	run("mv", b.dir+".copy", b.dir)
	b.start()
	third.startReady()
	b.waitReady(startTime)
	return a, onlyLeader, b.addNumbered("the majority has", later)
}

// dispute starts the diverged peer while only one other voter runs, checks that nothing is
// deleted or replaced without a majority, and then starts the last voter.
func (c *testCluster) dispute(diverged *testPeer) {
	t := c.t
	other, last := c.alive()[0], c.alive()[1]
	last.kill()
	other.kill() // so that it forgets the last one's reports
	other.start()
	diverged.start()
	eventually(t, time.Minute, "an alert without a majority", func(ctx context.Context) error {
		alert, err := divergedAlert(ctx, diverged)
		if err == nil && !strings.Contains(alert.Message, "no majority") {
			err = fmt.Errorf("%s shows %+v", diverged.name, alert)
		}
		return err
	})
	if out, problems, _ := diverged.ctl(time.Minute, "ipfs", "gc", "--local"); !strings.Contains(out+problems, "deletes nothing") {
		t.Errorf("GC was not refused:\n%s%s", out, problems)
	}
	if _, err := os.Stat(filepath.Join(diverged.dir, "diverged")); err == nil {
		t.Error("the pinset was replaced without a majority")
	}
	last.start()
}

// addNumbered adds n small files through this peer, which stores them.
func (p *testPeer) addNumbered(text string, n int) map[api.Cid][]byte {
	p.t.Helper()
	added := map[api.Cid][]byte{}
	params := api.NewAddParams()
	params.Local = true
	for i := range n {
		content := fmt.Appendf(nil, "%s %d", text, i)
		eventually(p.t, startTime, "an add", func(ctx context.Context) error {
			id, err := p.addBytes(ctx, content, params)
			if err == nil {
				added[id] = content
			}
			return err
		})
	}
	return added
}

// divergedAlert returns the alert about a diverged pinset that a peer shows, or the zero Alert.
func divergedAlert(ctx context.Context, p *testPeer) (api.Alert, error) {
	alerts, err := p.rest.Alerts(ctx)
	for _, alert := range alerts {
		if alert.Name == "diverged" {
			return alert, nil
		}
	}
	return api.Alert{}, err
}

// awaitRescue waits until every peer shows that p replaced its pinset, and returns the file that
// the alert tells the operator to import.
func (c *testCluster) awaitRescue(p *testPeer) (file string) {
	c.t.Helper()
	eventually(c.t, time.Minute, "an alert about "+p.name, func(ctx context.Context) error {
		for _, asked := range c.peers {
			alert, err := divergedAlert(ctx, asked)
			if err != nil {
				return err
			}
			_, command, found := strings.Cut(alert.Message, "run 'cluster-service state import ")
			if !found || alert.PeerName != p.name {
				return fmt.Errorf("%s shows %+v", asked.name, alert)
			}
			file, _, _ = strings.Cut(command, "'")
		}
		return nil
	})
	return file
}
