//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Every kind of read at a learner shows a write that the leader has just acknowledged (INV-MINE). Without a
// leader, reads are answered with a warning.
func TestOwnWritesAtLearner(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	leader, learner := c.peers[0], c.peers[1]
	if c.leader() != leader {
		leader, learner = learner, leader
	}
	reads := map[string]string{
		"rest GET /allocations/CID": "NAME", "rest GET /allocations?name=NAME": "NAME", "rest GET /pins/CID": "NAME",
		"rest GET /pins?cids=CID": "NAME", "rest GET /pins/CID/explain": "NAME", "rest GET /pins/CID/proof": "nonce",
		"rest GET /changes?since=0": "NAME", "rest GET /audit?cid=CID": "pin", "rest GET /content/file/ipfs/CID": "NAME",
		"rest DELETE /pins/CID?dry-run=true": "NAME", `rest POST /pins?dry-run=true {"unpin":"CID"}`: "NAME",
		"rest POST /pins/CID/recover": "NAME", "pinsvc GET /pins/CID": "NAME", "proxy POST /api/v0/pin/ls?arg=CID": "recursive",
		"proxy POST /api/v0/cat?arg=CID": "NAME", "gateway GET /ipfs/CID": "NAME",
	}
	var one *oneCID
	written := 0
	for read, want := range reads {
		for range 10 { // enough for the leader to send its entries in batches
			written++
			one = newOneCID(leader, fmt.Sprintf("file-%d-", written))
			one.send("rest POST /add?cid-version=1&replication=1&user-allocations=" + leader.id.String() + "&name=" + one.content + " FILE")
		}
		one.peer = learner
		got := one.send(strings.ReplaceAll(read, "NAME", one.content))
		if got.status != http.StatusOK || got.warned || !strings.Contains(got.body, strings.ReplaceAll(want, "NAME", one.content)) {
			t.Errorf("%s: %d %.200s", read, got.status, got.body)
		}
	}
	one.send("rest GET /allocations/CID?consistent=true")
	leader.signal(syscall.SIGSTOP)
	defer leader.kill()
	eventually(t, time.Minute, "the leader is frozen", func(context.Context) error {
		if !leader.frozen() {
			return errors.New("it runs")
		}
		return nil
	})
	if got := one.send("rest GET /allocations/CID"); got.status != http.StatusOK || !got.warned {
		t.Errorf("without a leader: %+v", got)
	}
}
