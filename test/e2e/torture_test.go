//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// tortureRound is how long faults are injected between two checks.
const tortureRound = 25 * time.Second

// TestTorture injects faults into real peers under load for $TORTURE (default two minutes): kills,
// freezes, restarts, disk corruption on one peer at a time, connection floods and GC runs. After
// each round it checks that every peer's pinset matches the acknowledged writes (INV-ACK,
// INV-HASH), and that every acknowledged file is intact after one more GC run (INV-BYTES).
func TestTorture(t *testing.T) {
	length := 2 * time.Minute
	if text := os.Getenv("TORTURE"); text != "" {
		var err error
		if length, err = time.ParseDuration(text); err != nil {
			t.Fatalf("TORTURE: %v", err)
		}
	}
	random := seeded(t)
	c := newCluster(t, 3, ackedSettings)
	load := newWriters(c, 24, random.Uint64())
	files := &spreadUploads{peers: c.peers, acked: map[string][]byte{}}
	for _, p := range c.peers {
		p.files = floodNofile // takes effect at the next start
	}
	end := time.Now().Add(length)
	lap := stopwatch(t)
	for round := 1; time.Now().Before(end); round++ {
		ctx, cancel := context.WithCancel(t.Context())
		var work sync.WaitGroup
		work.Go(func() { load.run(ctx) })
		work.Go(func() { files.run(ctx, rand.New(rand.NewPCG(random.Uint64(), 0))) })
		faults := c.injectFaults(random, min(tortureRound, time.Until(end)))
		lap("torment")
		cancel()
		work.Wait()
		lap("the last answers")
		t.Logf("round %d: %s", round, strings.Join(faults, ", "))
		c.waitHealthy()
		pinset := c.samePinset(time.Minute)
		// An interrupted add can leave a pending pin, for which a peer defers its GC.
		if out, told, err := c.peers[0].ctl(3*time.Minute, "ipfs", "gc"); err != nil {
			if failed := strings.Count(out, "ERROR: "); failed == 0 || failed != strings.Count(out, "may still need") {
				t.Fatalf("cluster-ctl ipfs gc: %v\n%s%s", err, out, told)
			}
			t.Logf("GC was deferred:\n%s", out)
		}
		load.check(pinset)
		files.check(pinset)
		lap("the checks")
		if t.Failed() {
			return
		}
		t.Logf("%d writes and %d files acknowledged, %d other answers, %d pins on every peer",
			load.acknowledged, len(files.acked), load.others, len(pinset))
	}
	c.noPanic()
}

// injectFaults injects one fault after another for the given time, and leaves all peers running.
func (c *testCluster) injectFaults(random *rand.Rand, length time.Duration) (faults []string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), length)
	defer cancel()
	var collecting sync.WaitGroup
	defer collecting.Wait()
	any := func() *testPeer { return c.peers[random.IntN(len(c.peers))] }
	some := func(limit time.Duration) { pause(ctx, time.Duration(random.Int64N(int64(limit)))) }
	for ctx.Err() == nil {
		some(2 * time.Second)
		victim := any()
		deed := random.IntN(9)
		if deed == 0 || deed == 1 {
			victim = c.leader()
		}
		switch deed {
		case 0, 2: // one machine loses power
			faults = append(faults, "kill "+victim.name)
			victim.kill()
			some(1500 * time.Millisecond)
			victim.start()
		case 1, 3: // the peer freezes and resumes with stale state
			faults = append(faults, "freeze "+victim.name)
			victim.signal(syscall.SIGSTOP)
			some(5 * time.Second)
			victim.signal(syscall.SIGCONT)
		case 4:
			faults = append(faults, "restart "+victim.name)
			if _, err := victim.stop(startTime); err != nil {
				c.t.Errorf("%s: %v", victim.name, err)
			}
			victim.start()
		case 5: // all machines lose power
			faults = append(faults, "kill all")
			c.powerCut()
		case 6: // temporary disk corruption
			victim.kill()
			damage := victim.corruptDisk(random)
			victim.start()
			if damage != nil {
				faults = append(faults, "damage "+damage.String())
				some(8 * time.Second)
				damage.heal()
			}
		case 7: // connection flood
			faults = append(faults, fmt.Sprintf("flood %s with %d connections", victim.name, victim.flood(ctx, time.Second)))
		case 8: // GC on all peers, concurrent with the next faults
			faults = append(faults, "collect through "+victim.name)
			collecting.Go(func() { _, _, _ = victim.ctl(time.Minute, "ipfs", "gc") })
		}
		for _, p := range c.peers {
			p.waitReady(startTime)
		}
	}
	return faults
}

// writers pins and unpins. Each CID belongs to one client, which retries each request with the same
// idempotency key until it gets a response, so the expected pinset is known exactly.
type writers struct {
	t     testing.TB
	peers []*testPeer
	rngs  []*rand.Rand // one per client
	seed  uint64

	mu                   sync.Mutex
	names                map[string]string // pin name by CID; "" if not pinned
	acknowledged, others int
}

// keysEach is the number of CIDs per client, small so that each changes often.
const keysEach = 50

func newWriters(c *testCluster, clients int, seed uint64) *writers {
	w := &writers{t: c.t, peers: c.peers, seed: seed, names: map[string]string{}}
	for k := range clients {
		w.rngs = append(w.rngs, rand.New(rand.NewPCG(seed, uint64(k))))
	}
	return w
}

func (w *writers) run(ctx context.Context) {
	var running sync.WaitGroup
	for k := range w.rngs {
		running.Go(func() {
			for ctx.Err() == nil {
				w.write(k)
			}
		})
	}
	running.Wait()
}

// write retries one pin or unpin until it gets a response, even after the load has ended, because
// an unknown outcome cannot be checked.
func (w *writers) write(k int) {
	dice := w.rngs[k]
	c := rawCid(w.t, w.seed, uint64(k*keysEach+dice.IntN(keysEach))).String()
	name := fmt.Sprintf("%d-%x", k, dice.Uint64())
	key, next := name, name
	method, query := http.MethodPost, "?name="+url.QueryEscape(name)
	if dice.IntN(3) == 0 {
		method, query, next = http.MethodDelete, "", ""
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Minute)
	defer cancel()
	for {
		status, err := w.peers[dice.IntN(len(w.peers))].write(ctx, method, "/pins/"+c+query, key)
		done := err == nil && (status == http.StatusOK || method == http.MethodDelete && status == http.StatusNotFound)
		w.mu.Lock()
		if done {
			w.names[c] = next
			w.acknowledged++
		} else {
			w.others++
		}
		w.mu.Unlock()
		if done {
			return
		}
		pause(ctx, 20*time.Millisecond) // its process may be starting
		if ctx.Err() != nil {
			w.t.Errorf("%s of %s was not answered in two minutes; last: status %d, %v", method, c, status, err)
			return
		}
	}
}

// write sends a request with an Idempotency-Key.
func (p *testPeer) write(ctx context.Context, method, target, key string) (status int, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, fmt.Sprintf("http://127.0.0.1:%d%s", p.ports.rest, target), nil)
	if err != nil {
		return 0, err
	}
	request.Header.Set("Idempotency-Key", key)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

// check compares the pinset with what was acknowledged.
func (w *writers) check(pinset map[string]string) {
	w.t.Helper()
	wrong := 0
	for c, want := range w.names {
		got := ""
		if text, ok := pinset[c]; ok {
			var pin api.Pin
			if err := json.Unmarshal([]byte(text), &pin); err != nil {
				w.t.Fatal(err)
			}
			got = pin.Name
		}
		if got != want {
			if wrong++; wrong <= 5 {
				w.t.Errorf("INV-ACK: %s is pinned as %q; the acknowledged writes left %q", c, got, want)
			}
		}
	}
	if wrong > 0 {
		w.t.Errorf("INV-ACK: %d CIDs are not what the acknowledged writes made of them", wrong)
	}
}

// spreadUploads adds files through any available peer.
type spreadUploads struct {
	peers []*testPeer
	acked map[string][]byte // acknowledged content, by CID
	fresh []string          // acknowledged since the last check
}

func (u *spreadUploads) run(ctx context.Context, random *rand.Rand) {
	for ; ctx.Err() == nil; pause(ctx, 200*time.Millisecond) { // reading them back takes longer than writing them
		content := make([]byte, random.IntN(1<<19))
		for i := range content {
			content[i] = byte(random.Uint32())
		}
		c, err := u.peers[random.IntN(len(u.peers))].addBytes(ctx, content, api.NewAddParams())
		if err != nil {
			continue
		}
		u.acked[c.String()] = content
		u.fresh = append(u.fresh, c.String())
		u.readBack(ctx, random)
	}
}

// check reads the new files back from their holders' local stores. One complete copy is enough.
func (u *spreadUploads) check(pinset map[string]string) {
	t := u.peers[0].t
	t.Helper()
	for c := range u.acked {
		if _, ok := pinset[c]; !ok {
			t.Errorf("INV-ACK: the file %s was acknowledged and is not pinned", c)
		}
	}
	twice := 0
	for _, c := range u.fresh {
		eventually(t, startTime, "a copy of "+c, func(ctx context.Context) error {
			copies, problems := 0, []error(nil)
			for _, p := range u.peers {
				got, err := p.cat(ctx, c)
				if err != nil {
					problems = append(problems, err)
					continue
				}
				if !bytes.Equal(got, u.acked[c]) {
					t.Fatalf("the file %s of %d bytes came back from %s as %d others", c, len(u.acked[c]), p.name, len(got))
				}
				copies++
			}
			if copies == 0 {
				return errors.Join(problems...)
			}
			if copies > 1 {
				twice++
			}
			return nil
		})
	}
	t.Logf("%d of %d new files are on two peers", twice, len(u.fresh))
	u.fresh = nil
}
