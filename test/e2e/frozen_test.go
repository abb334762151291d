//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// queryTime bounds a query that waits once (5 s) for an unresponsive peer, on a busy machine.
// Waiting once per pin would take minutes.
const queryTime = 20 * time.Second

// A frozen peer delays a query over many pins once, not once per pin, and is marked as unresponsive
// in the result.
func TestStoppedPeerInLists(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, map[string]string{"CLUSTER_REPLICATION_MIN": "-1", "CLUSTER_REPLICATION_MAX": "-1"})
	const pins = 100
	var cids []api.Cid
	for i := range uint64(pins) {
		cids = append(cids, rawCid(t, 5, i))
		if _, err := c.peers[0].rest.Pin(t.Context(), cids[i], api.PinOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	c.samePinset(time.Minute)
	leader := c.leader()
	var stopped *testPeer
	var asked []*testPeer // the leader and a follower
	for _, p := range c.peers {
		if stopped == nil && p != leader {
			stopped = p
		} else {
			asked = append(asked, p)
		}
	}
	stopped.signal(syscall.SIGSTOP)
	ctx, cancel := context.WithTimeout(t.Context(), queryTime)
	defer cancel()
	var questions sync.WaitGroup
	for _, p := range asked {
		questions.Go(func() { p.checkMarked(ctx, stopped, "GET /pins?cids=", api.StatusQuery{Cids: cids}, pins) })
		questions.Go(func() { p.checkMarked(ctx, stopped, "GET /pins", api.StatusQuery{}, pins) })
		questions.Go(func() {
			if n, err := p.listPinsvc(ctx); err != nil || n != pins {
				t.Errorf("%s: the Pinning Service lists %d pins of %d: %v", p.name, n, pins, err)
			}
		})
	}
	questions.Wait()
	stopped.signal(syscall.SIGCONT)
	c.waitHealthy()
	c.noPanic()
}

// checkMarked checks that a list is complete and marks the stopped peer as unresponsive for each pin.
func (p *testPeer) checkMarked(ctx context.Context, stopped *testPeer, question string, query api.StatusQuery, want int) {
	n := 0
	for info, err := range p.rest.StatusAll(ctx, query) {
		if err != nil {
			p.t.Errorf("%s: %s, after %d pins: %v", p.name, question, n, err)
			return
		}
		n++
		if got := info.PeerMap[stopped.id.String()].Status; got != api.StatusClusterError {
			p.t.Errorf("%s: %s: %s is %q with the peer that stands still", p.name, question, info.Cid, got)
			return
		}
		if got := info.PeerMap[p.id.String()].Status; got == api.StatusClusterError || got == api.StatusUndefined {
			p.t.Errorf("%s: %s: %s is %q with the peer that was asked", p.name, question, info.Cid, got)
			return
		}
	}
	if n != want {
		p.t.Errorf("%s: %s lists %d pins of %d", p.name, question, n, want)
	}
}

// listPinsvc lists up to 100 pins through the Pinning Service API.
func (p *testPeer) listPinsvc(ctx context.Context) (int, error) {
	url := fmt.Sprintf("http://127.0.0.1:%d/pins?limit=100&status=queued,pinning,pinned,failed", p.ports.pinsvc)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var list struct{ Results []json.RawMessage }
	if err := json.NewDecoder(response.Body).Decode(&list); err != nil || response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("status %d: %w", response.StatusCode, err)
	}
	return len(list.Results), nil
}
