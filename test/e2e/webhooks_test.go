//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/holdfast-ipfs/holdfast/api"
)

// signedReceiver is a webhook endpoint that verifies every request with the reference library.
type signedReceiver struct {
	t *testing.T

	mu       sync.Mutex
	verifier *standardwebhooks.Webhook
	failing  bool
	ids      map[string]string // webhook-id of every request, by event type and CID
	accepted map[string]bool   // by event type and CID
	refused  int
}

func (s *signedReceiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the sender was killed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var message api.WebhookMessage
	if err := s.verifier.Verify(body, r.Header); err != nil || json.Unmarshal(body, &message) != nil {
		s.t.Errorf("invalid request: %v: %s", err, body)
	}
	key, id := fmt.Sprint(message.Type, " ", message.Data.Cid), r.Header.Get("webhook-id")
	if earlier, seen := s.ids[key]; seen && earlier != id {
		s.t.Errorf("%s has the IDs %s and %s", key, earlier, id)
	}
	if s.ids[key] = id; s.failing {
		s.refused++
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	s.accepted[key] = true
}

func (s *signedReceiver) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

// await waits until the receiver has accepted n different events.
func (s *signedReceiver) await(n int) {
	s.t.Helper()
	eventually(s.t, 2*time.Minute, "the events are delivered", func(context.Context) (err error) {
		s.locked(func() {
			if len(s.accepted) < n {
				err = fmt.Errorf("%d of %d", len(s.accepted), n)
			}
		})
		return err
	})
}

// INV-CURSOR: a webhook gets the accepted and pinned events of every pin in the pinset, although the leader
// is killed once while the receiver fails and once while it is delivering.
func TestWebhookSurvivesLeaderChanges(t *testing.T) {
	t.Parallel()
	const perRound = 500
	receiver := &signedReceiver{t: t, ids: map[string]string{}, accepted: map[string]bool{}}
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	c := newCluster(t, 3, map[string]string{"CLUSTER_WEBHOOKS_ALLOW": "127.0.0.1", "CLUSTER_REPAIR_BELOW_MAX_GRACE": "1h", "CLUSTER_LOG_LEVEL": "debug"})
	roles := func() (leader, follower *testPeer) {
		leader = c.leader()
		return leader, c.peers[(slices.Index(c.peers, leader)+1)%len(c.peers)]
	}
	pinRound := func(via *testPeer, round int) {
		if _, err := pinInline(t.Context(), via.rest, round*perRound, perRound); err != nil {
			t.Fatal(err)
		}
	}
	leader, via := roles()
	var hook api.Webhook
	err := json.Unmarshal([]byte(via.mustCtl(time.Minute, "--enc", "json", "webhook", "add", server.URL, "--type", "pin.accepted,pin.pinned")), &hook)
	if err == nil {
		receiver.locked(func() { receiver.verifier, err = standardwebhooks.NewWebhook(hook.Secret) })
	}
	if err != nil {
		t.Fatal(err)
	}
	pinRound(via, 0)
	receiver.await(2 * perRound)

	receiver.locked(func() { receiver.failing = true })
	pinRound(via, 1)
	eventually(t, time.Minute, "the failures are listed", func(context.Context) error {
		if out := via.mustCtl(time.Minute, "webhook", "failures", hook.ID); !strings.Contains(out, "500 Internal Server Error") {
			return fmt.Errorf("the list is %q", out)
		}
		return nil
	})
	leader.kill()
	receiver.locked(func() { receiver.failing = false })
	leader.startReady()
	c.waitHealthy()
	receiver.await(4 * perRound)

	leader, via = roles()
	pinRound(via, 2)
	receiver.await(4*perRound + 1)
	leader.kill()
	leader.startReady()
	c.waitHealthy()
	receiver.await(6 * perRound)
	receiver.compareWith(c.samePinset(time.Minute), 3*perRound)
	checkWebhookSettled(t, c, hook)
}

// compareWith checks that the receiver accepted exactly the two events of each pin, with different IDs.
func (s *signedReceiver) compareWith(pinset map[string]string, pins int) {
	want := map[string]bool{}
	for id := range pinset {
		want["pin.accepted "+id], want["pin.pinned "+id] = true, true
	}
	s.locked(func() {
		ids := slices.Compact(slices.Sorted(maps.Values(s.ids)))
		if len(pinset) != pins || !maps.Equal(s.accepted, want) || len(ids) != len(want) || s.refused == 0 {
			s.t.Errorf("%d events with %d IDs for %d pins; %d requests were refused", len(s.accepted), len(ids), len(pinset), s.refused)
		}
	})
}

// checkWebhookSettled checks that every peer shows the webhook without failures, and that its secret is in
// no log and no export.
func checkWebhookSettled(t *testing.T, c *testCluster, hook api.Webhook) {
	for _, p := range c.peers {
		eventually(t, time.Minute, "no delivery is left", func(ctx context.Context) error {
			got, err := p.rest.Webhook(ctx, hook.ID)
			if s := got.Status; err != nil || s.State != api.WebhookActive || s.Retrying+s.Abandoned+s.Gaps > 0 {
				return fmt.Errorf("status %+v, %v", s, err)
			}
			return nil
		})
		log, err := os.ReadFile(p.logAt)
		export := p.mustService("state", "export")
		if !strings.Contains(export, "no webhooks (1 omitted)") {
			t.Errorf("the export of %s does not say that it omits the webhook", p.name)
		}
		if err != nil || strings.Contains(string(log)+export, strings.TrimPrefix(hook.Secret, "whsec_")) {
			t.Errorf("the log or export of %s has the secret, or cannot be read: %v", p.name, err)
		}
	}
	c.peers[0].mustService("state", "check")
}
