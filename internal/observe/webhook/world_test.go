package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

// world is a real pinset with a log that commits at once and receivers in memory, in simulated time.
type world struct {
	*state.Pinset
	t          *testing.T
	dispatcher *Dispatcher
	depose     func() // ends the current leadership term

	mu        sync.Mutex
	pins      int
	floor     api.EventID // the event log pretends to have dropped the events up to here
	logErr    error       // if set, proposals fail
	receivers map[string]*receiver
}

// receiver is the endpoint of one webhook. world.mu guards its fields.
type receiver struct {
	latency time.Duration
	respond func(m api.WebhookMessage) Result // nil accepts everything

	bodies          map[string]string // by message ID
	attempts        []time.Time
	accepted        []api.WebhookMessage
	active, busiest int // concurrent requests
}

func responding(status int) func(api.WebhookMessage) Result {
	return func(api.WebhookMessage) Result { return Result{Status: status, Problem: describeStatus(status)} }
}

func inWorld(t *testing.T, test func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		pinset, err := state.Open(vfs.NewMem(), "pinset")
		if err != nil {
			t.Fatal(err)
		}
		defer pinset.Close()
		w := &world{Pinset: pinset, t: t, receivers: map[string]*receiver{}, depose: func() {}}
		w.apply(state.InitClusterCommand{ClusterID: "c", Member: api.Member{ID: peer.ID(hashOf(0)), CommandVersion: state.CommandVersion}}.Encode())
		w.apply(state.RaiseVersionCommand{Version: state.CommandVersion}.Encode())
		w.elect()
		defer func() { w.depose() }()
		test(t, w)
	})
}

func hashOf(n int) multihash.Multihash {
	hash, _ := multihash.Sum([]byte(strconv.Itoa(n)), multihash.SHA2_256, -1) // cannot fail
	return hash
}

// elect starts a new leader, which knows only what the last one committed.
func (w *world) elect() {
	w.depose()
	w.dispatcher = NewDispatcher(Deps{Store: w, Log: w, Sender: w, Logger: slog.New(slog.DiscardHandler)})
	ctx, cancel := context.WithCancel(w.t.Context())
	var lead sync.WaitGroup
	lead.Go(func() { w.dispatcher.Lead(ctx) })
	w.depose = func() { cancel(); lead.Wait() }
}

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

// apply commits commands that must succeed, as one log entry.
func (w *world) apply(commands ...[]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	results, err := w.Apply(w.Applied()+1, commands)
	if err != nil {
		w.t.Error(err)
	}
	for _, result := range results {
		if err := result.(*state.Result).Err; err != nil {
			w.t.Error(err)
		}
	}
}

func (w *world) Propose(_ context.Context, command []byte) (_ uint64, _ any, err error) {
	if len(command) > 512<<10 {
		w.t.Errorf("a command has %d bytes", len(command))
	}
	if w.locked(func() { err = w.logErr }); err == nil {
		w.apply(command)
	}
	return 0, nil, err
}

func (w *world) EventFloor() (floor api.EventID) {
	w.locked(func() { floor = w.floor })
	return floor
}

func (w *world) EventFloorOf(api.EventFilter) (api.EventID, error) { return w.EventFloor(), nil }

func (w *world) Events(after api.EventID, filter api.EventFilter, limit int) ([]api.Event, api.EventID, error) {
	if after.Compare(w.EventFloor()) < 0 {
		return nil, after, api.Errorf(api.CodeGone, "dropped")
	}
	return w.Pinset.Events(after, filter, limit)
}

func (w *world) Send(ctx context.Context, to api.StoredWebhook, id string, body []byte) Result {
	var message api.WebhookMessage
	if err := json.Unmarshal(body, &message); err != nil {
		w.t.Error(err)
	}
	w.mu.Lock()
	r := w.receivers[to.ID]
	if earlier, seen := r.bodies[id]; seen && earlier != string(body) {
		w.t.Errorf("%s has the bodies %s and %s", id, earlier, body)
	}
	r.bodies[id], r.attempts, r.active = string(body), append(r.attempts, time.Now()), r.active+1
	r.busiest = max(r.busiest, r.active)
	latency := r.latency
	w.mu.Unlock()
	finished := backoff.Sleep(ctx, latency)

	w.mu.Lock()
	defer w.mu.Unlock()
	r.active--
	result := Result{Status: 200}
	if !finished {
		result = Result{Problem: "interrupted"}
	} else if r.respond != nil {
		result = r.respond(message)
	}
	if result.Problem == "" {
		r.accepted = append(r.accepted, message)
	}
	return result
}

// add creates a webhook for the accepted pins of the default namespace, unless hook says otherwise.
func (w *world) add(hook api.Webhook, r *receiver) *receiver {
	r.bodies = map[string]string{}
	w.locked(func() { w.receivers[hook.ID] = r })
	if hook.URL = "https://app.example"; hook.Namespace == "" {
		hook.Namespace = api.DefaultNamespace
	}
	if hook.Types == nil {
		hook.Types = []api.EventType{api.EventPinAccepted}
	}
	w.apply(state.PutWebhookCommand{Webhook: api.StoredWebhook{Webhook: hook, Key: "key"}, Limit: 100, At: time.Now()}.Encode())
	return r
}

// pin adds n pins to a namespace. Their names are consecutive numbers.
func (w *world) pin(namespace string, n int) {
	var commands [][]byte
	for i := range n {
		w.pins++
		pin := api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, hashOf(w.pins))), Type: api.TypeData, Timestamp: time.Now(),
			PinOptions: api.PinOptions{Name: fmt.Sprint(w.pins), Mode: api.ModeRecursive, ReplicationFactorMin: -1, ReplicationFactorMax: -1}}
		command := state.PinCommand{Pin: pin, Action: "pin", At: time.Now()}.Encode()
		if namespace != api.DefaultNamespace {
			claim := api.Claim{Namespace: namespace, ID: api.ClaimID{Cid: pin.Cid}, Options: pin.PinOptions, Created: time.Now()}
			command = state.ClaimCommand{Cid: pin.Cid.Cid, Pin: &pin, Put: []api.Claim{claim}, Action: "pin", At: time.Now()}.Encode()
		}
		if commands = append(commands, command); len(commands) == 300 || i == n-1 {
			w.apply(commands...)
			commands = nil
		}
	}
}

// pass advances the clock. It first takes the lock, so that what the test read or wrote without it
// happens before the goroutines that timers wake.
func (w *world) pass(d time.Duration) {
	w.locked(func() {})
	time.Sleep(d)
	synctest.Wait()
}

// status returns the stored status of a webhook of the default namespace.
func (w *world) status(id string) api.WebhookStatus {
	hook, _, err := w.Webhook(api.DefaultNamespace, id)
	if err != nil {
		w.t.Fatal(err)
	}
	return hook.Status
}

func (w *world) failures(id string) (list []state.WebhookFailure) {
	for failure, err := range w.WebhookFailures(api.DefaultNamespace, id) {
		if err != nil {
			w.t.Fatal(err)
		}
		list = append(list, failure)
	}
	return list
}

// expect checks that a receiver accepted exactly the pins numbered first to last, and returns how many
// messages were repetitions.
func (w *world) expect(r *receiver, first, last int) (repeated int) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	seen := map[int]bool{}
	for _, message := range r.accepted {
		if n, err := strconv.Atoi(message.Data.Name); err == nil {
			if n < first || n > last {
				w.t.Fatalf("pin %d was delivered; want %d to %d", n, first, last)
			}
			if seen[n] {
				repeated++
			}
			seen[n] = true
		}
	}
	if len(seen) != last-first+1 {
		w.t.Fatalf("%d of the pins %d to %d were delivered", len(seen), first, last)
	}
	return repeated
}
