//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The only copy of a file is on a dead peer. All peers raise an alert, also after a leader change,
// and the peer can be removed only by force. A new peer can then recover the file from the dead
// peer's repository.
func TestLastCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, nil)
	dead := c.peers[3]
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = 1, 1
	params.UserAllocations = append(params.UserAllocations, dead.id)
	content := strings.Repeat("the only copy ", 1<<16)
	root, err := dead.addBytes(t.Context(), []byte(content), params)
	if err != nil {
		t.Fatal(err)
	}
	c.pinnedOn(dead, c.peers[0], root.String())
	unpinned, err := dead.addBytes(t.Context(), []byte("nobody wants this any more"), params)
	if err != nil {
		t.Fatal(err)
	}
	c.pinnedOn(dead, c.peers[0], unpinned.String())
	dead.kill()
	c.peers = c.peers[:3]
	c.peers[0].mustCtl(time.Minute, "pin", "rm", unpinned.String())

	alerted := func(when string, want bool) {
		t.Helper()
		eventually(t, 2*time.Minute, when, func(context.Context) error {
			out := c.alive()[0].mustCtl(time.Minute, "health", "alerts")
			if told := strings.Contains(out, api.AlertLastCopy) && strings.Contains(out, root.String()) && strings.Contains(out, dead.id.String()); told != want {
				return fmt.Errorf("the alerts are: %s", out)
			}
			return nil
		})
	}
	alerted("an alert", true)
	was := c.leader() // not killed: the dead peer may be one of three voters
	eventually(t, time.Minute, "another leader", func(context.Context) error {
		var err error
		for _, p := range c.peers {
			if p == was {
				continue
			}
			if _, _, err = was.ctl(time.Minute, "peers", "transfer-leadership", p.id.String()); err == nil {
				return nil
			}
		}
		return err
	})
	alerted("an alert of the next leader", true)

	via := c.peers[0]
	if _, problems, err := via.ctl(time.Minute, "peers", "rm", dead.id.String()); exitCode(err) != 2 || !strings.Contains(problems, root.String()) || !strings.Contains(problems, "1 of its pins") {
		t.Errorf("removal of the peer with the last copy: %v %s", err, problems)
	}
	if err := via.rest.RemovePeer(t.Context(), api.RemoveRequest{Peer: dead.id}); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("removal by the REST API: %v", err)
	}
	via.mustCtl(time.Minute, "peers", "rm", "--force", dead.id.String())
	alerted("an alert after the removal", true)

	heir := newPeer(t, c.base, "heir", nil)
	heir.mustService("join", "--private", c.token())
	if err := os.Rename(filepath.Join(dead.dir, "ipfs"), filepath.Join(heir.dir, "ipfs")); err != nil {
		t.Fatal(err)
	}
	heir.startReady()
	c.peers = append(c.peers, heir)
	alerted("no alert", false)
	eventually(t, time.Minute, "what the dead peer kept for nobody is listed", func(context.Context) error {
		if out := heir.mustCtl(time.Minute, "ipfs", "pins"); !strings.Contains(out, unpinned.String()) || strings.Contains(out, root.String()) {
			return fmt.Errorf("the pins of its node are: %s", out)
		}
		return nil
	})
	eventually(t, 2*time.Minute, "the file is pinned by members alone", func(ctx context.Context) error {
		status, err := via.rest.Status(ctx, root, false)
		if err != nil {
			return err
		}
		for _, id := range status.Allocations {
			if status.PeerMap[id.String()].Status != api.StatusPinned {
				return errors.New("not yet")
			}
		}
		return nil
	})
	status, err := via.rest.Status(t.Context(), root, false)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range c.peers {
		if status.PeerMap[p.id.String()].Status != api.StatusPinned {
			continue
		}
		if got, err := p.cat(t.Context(), root.String()); err != nil || string(got) != content {
			t.Errorf("%s has %d bytes of the file, %v", p.name, len(got), err)
		}
	}
	c.noPanic()
}
