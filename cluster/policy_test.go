package cluster

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// defaults restarts the peer under test with other replication defaults.
func (f *fetchWorld) defaults(lo, hi int) {
	f.t.Helper()
	f.cfg.DefaultMin, f.cfg.DefaultMax = lo, hi
	f.restart(func(*Deps) {})
}

func (f *fetchWorld) policy(req api.PolicyRequest) api.PolicyChange {
	f.t.Helper()
	out, err := f.cluster.Policy(f.t.Context(), req)
	if err != nil {
		f.t.Fatal(err)
	}
	return out
}

// applyPolicy applies the defaults, each round in a new term as if the leader had failed. It fails
// if a pin ever has too few complete copies.
func (f *fetchWorld) applyPolicy(req api.PolicyRequest, pins, least int) {
	f.t.Helper()
	req.Begin = true
	if out := f.policy(req); !out.Running || out.Since == nil {
		f.t.Errorf("begun: %+v", out)
	}
	for begun := time.Now(); f.policy(api.PolicyRequest{}).Running; time.Sleep(time.Second) {
		if time.Since(begun) > 10*time.Minute {
			f.t.Fatalf("it does not end: %+v", f.policy(api.PolicyRequest{}))
		}
		f.cluster.duties.Mover().Round(f.t.Context())
		for i := range pins {
			if f.completeCopies(i) < least {
				f.t.Fatalf("pin %d has %d whole copies", i, f.completeCopies(i))
			}
		}
	}
}

// Options that no request set follow the new defaults, once per pin and as previewed. Explicit
// options stay unless the operator includes them.
func TestNewDefaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 30
		w := newFetchWorld(t, 5, 3*time.Second, func(c *Config) { c.DefaultMin, c.DefaultMax = 1, 2 })
		for i := range pins {
			w.have(i, api.PinOptions{})
		}
		w.have(100, factors(1, 2))
		w.have(101, factors(-1, -1))
		files := factors(1, 3) // an MFS root belongs to its peer and is never included
		files.Metadata = map[string]string{api.MetaFilesOf: testPeer(1).String()}
		tree, err := cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.IDENTITY}.Sum([]byte("\x0a\x02\x08\x01"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(api.NewCid(tree), files)); err != nil {
			t.Fatal(err)
		}
		if same := w.policy(api.PolicyRequest{Diff: true}); same.Changed != 0 || len(same.Peers) > 0 {
			t.Errorf("under the old defaults: %+v", same)
		}
		w.defaults(2, 3)
		diff := w.policy(api.PolicyRequest{Diff: true})
		gets := uint64(0)
		for _, p := range diff.Peers {
			gets += p.Gets
			if p.Loses > 0 || p.PeerName == "" {
				t.Errorf("%+v", p)
			}
		}
		if diff.Changed != pins || gets != pins || len(diff.Asked) != 2 || diff.Asked[0].Pins != 1 || diff.Running {
			t.Errorf("the comparison: %+v", diff)
		}
		if more := w.policy(api.PolicyRequest{Diff: true, FromMin: 1, FromMax: 2}); more.Changed != pins+1 || len(more.Asked) != 1 {
			t.Errorf("with those that have the old ones: %+v", more)
		}
		before := w.index
		w.applyPolicy(api.PolicyRequest{}, pins, 2)
		if entries := w.index - before; entries != pins+2 {
			t.Errorf("%d entries of the log for %d pins", entries, pins)
		}
		for i := range pins {
			if pin := w.get(testCid(i)); len(pin.Allocations) != 3 || pin.ReplicationFactorMin != 2 || pin.ReplicationFactorMax != 3 {
				t.Errorf("pin %d: %+v", i, pin)
			}
		}
		if pin := w.get(testCid(100)); pin.ReplicationFactorMax != 2 || len(pin.Allocations) != 2 {
			t.Errorf("who asked for two replicas has %+v", pin)
		}
		if moved := w.repair()[api.RepairPolicy].PinsMoved; moved != pins {
			t.Errorf("repair says that %d pins moved", moved)
		}
		w.applyPolicy(api.PolicyRequest{FromMin: 1, FromMax: 2}, pins, 2)
		if pin := w.get(testCid(100)); pin.ReplicationFactorMax != 3 || len(pin.Allocations) != 3 {
			t.Errorf("it does not follow: %+v", pin)
		}
	})
}

// Lowering the replication keeps the complete copies, also of former everywhere pins.
func TestFewerReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 20
		w := newFetchWorld(t, 5, time.Hour, func(c *Config) { c.DefaultMin, c.DefaultMax = -1, -1 })
		for i := range pins {
			w.have(i, api.PinOptions{})
			w.mu.Lock()
			for _, holder := range []int{i % 5, (i + 1) % 5, (i + 3) % 5} { // these are slow
				delete(w.since[testPeer(holder)], testCid(i).KeyString())
			}
			w.mu.Unlock()
		}
		w.defaults(2, 2)
		if diff := w.policy(api.PolicyRequest{Diff: true}); diff.Changed != pins || len(diff.Peers) != 5 || diff.Peers[0].Loses == 0 {
			t.Errorf("the comparison: %+v", diff)
		}
		w.applyPolicy(api.PolicyRequest{}, 0, 0)
		for i := range pins {
			if pin := w.get(testCid(i)); len(pin.Allocations) != 2 || w.completeCopies(i) != 2 {
				t.Errorf("pin %d is on %v, whole on %d", i, pin.Allocations, w.completeCopies(i))
			}
		}
	})
}

// Replicas are spread by the new defaults, and none is released before its replacement is complete.
func TestNewSpreadDefaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 20
		w := newFetchWorld(t, 4, 3*time.Second, func(c *Config) { c.SpreadBy = []string{"rack"} })
		w.tag("a", "a", "b", "b")
		for i := range pins {
			w.have(i, factors(2, 2), 2*(i%2), 2*(i%2)+1)
		}
		w.cfg.SpreadBy = []string{"disk"}
		w.restart(func(*Deps) {})
		if diff := w.policy(api.PolicyRequest{Diff: true}); diff.Changed != pins {
			t.Errorf("the comparison: %+v", diff)
		}
		before := w.index
		w.applyPolicy(api.PolicyRequest{}, pins, 2)
		for i := range pins {
			if holders := w.get(testCid(i)).Allocations; len(holders) != 2 || (w.on(i, 0) || w.on(i, 1)) != (w.on(i, 2) || w.on(i, 3)) {
				t.Errorf("pin %d is on %v", i, holders)
			}
		}
		if entries := w.index - before; entries != 2*pins+2 {
			t.Errorf("%d entries of the log for %d pins", entries, pins)
		}
	})
}

// An impossible change is refused or reported, and an operator can cancel it.
func TestPolicyHeldUpAndCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 4, time.Second, func(c *Config) { c.DefaultMin, c.DefaultMax = 1, 1 })
		for i := range 10 {
			w.have(i, api.PinOptions{}, i%3)
		}
		w.defaults(5, 5)
		if _, err := w.cluster.Policy(t.Context(), api.PolicyRequest{Begin: true}); api.CodeOf(err) != api.CodeNotEnoughPeers {
			t.Errorf("five replicas on four peers: %v", err)
		}
		w.defaults(4, 4)
		w.policy(api.PolicyRequest{Begin: true})
		w.change(3, func(v *api.PeerView) { v.Report.NodeError = "broken" }) // it cannot take replicas
		ctx, stop := context.WithCancel(t.Context())
		var moving sync.WaitGroup
		moving.Go(func() { w.cluster.duties.Mover().Run(ctx) })
		time.Sleep(time.Minute)
		if out := w.policy(api.PolicyRequest{}); !out.Running || out.Note == "" || out.Changed > 0 {
			t.Errorf("while a peer is missing: %+v", out)
		}
		if out := w.policy(api.PolicyRequest{Cancel: true}); out.Running || out.Ended == nil {
			t.Errorf("cancelled: %+v", out)
		}
		w.change(3, func(v *api.PeerView) { v.Report.NodeError = "" })
		time.Sleep(5 * time.Minute)
		stop()
		moving.Wait()
		for i := range 10 {
			if pin := w.get(testCid(i)); pin.ReplicationFactorMin != 1 {
				t.Errorf("pin %d changed: %+v", i, pin)
			}
		}
	})
}

// An unresponsive holder keeps its pin, because it may have the last copy (INV-LAST).
func TestFewerReplicasOfALastCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 10
		w := newFetchWorld(t, 5, 5*time.Minute, func(c *Config) { c.DefaultMin, c.DefaultMax = -1, -1 })
		for i := range pins {
			w.have(i, api.PinOptions{})
			w.mu.Lock()
			for _, holder := range []int{0, 1, 2, 3 + i%2} { // these have only started to fetch
				delete(w.since[testPeer(holder)], testCid(i).KeyString())
			}
			w.mu.Unlock()
		}
		for _, away := range []int{3, 4} {
			w.down(away)
			w.change(away, func(v *api.PeerView) { v.Silent = time.Minute })
			w.others[testPeer(away)].err = api.Errorf(api.CodeUnavailable, "it is down")
		}
		w.defaults(1, 1)
		w.policy(api.PolicyRequest{Begin: true})
		stop := w.lead()
		time.Sleep(time.Minute)
		stop()
		for i := range pins {
			if last := testPeer(4 - i%2); !w.get(testCid(i)).AllocatedTo(last) {
				t.Errorf("pin %d is on %v, and its last copy was on %s", i, w.get(testCid(i)).Allocations, last)
			}
		}
		for _, away := range []int{3, 4} {
			w.change(away, func(v *api.PeerView) { v.State, v.Silent = api.PeerUp, 0 })
			w.others[testPeer(away)].err = nil
		}
		defer w.lead()()
		time.Sleep(time.Hour)
		for i := range pins {
			if pin := w.get(testCid(i)); len(pin.Allocations) != 1 || w.completeCopies(i) != 1 {
				t.Errorf("pin %d is on %v, whole on %d", i, pin.Allocations, w.completeCopies(i))
			}
		}
	})
}

// Pins expire on time during a policy change, even in the middle of a move, and block no others.
func TestPinsExpireDuringPolicyChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 60
		f := newFetchWorld(t, 4, 10*time.Second, func(c *Config) {
			c.DefaultMin, c.DefaultMax, c.SpreadBy, c.RepairRate = 1, 2, []string{"rack"}, 4
		})
		f.tag("a", "a", "b", "b")
		begun := time.Now()
		end := func(i int) time.Time { return begun.Add(time.Duration(2+i/2) * time.Second) }
		for i := range pins {
			options := api.PinOptions{}
			if i%2 == 0 {
				options.ExpireAt = end(i)
			}
			f.have(i, options, 2*(i%4/2), 2*(i%4/2)+1)
		}
		for i := range f.view {
			f.change(i, func(v *api.PeerView) { v.Report.Wall = time.Now() })
		}
		f.cfg.SpreadBy = []string{"disk"}
		f.defaults(2, 2)
		f.policy(api.PolicyRequest{Begin: true})
		defer f.lead()()
		for f.policy(api.PolicyRequest{}).Running {
			if time.Sleep(time.Second); time.Since(begun) > 10*time.Minute {
				t.Fatalf("it does not end: %+v", f.policy(api.PolicyRequest{}))
			}
			synctest.Wait()
			for i := range pins {
				pin := f.get(testCid(i))
				switch {
				case i%2 == 0 && time.Since(end(i)) > 10*time.Second && pin.Revision != 0:
					t.Fatalf("%s after its end pin %d is there: %+v", time.Since(end(i)), i, pin)
				case (i%2 == 1 || time.Now().Before(end(i))) && pin.Revision == 0:
					t.Fatalf("pin %d is gone", i)
				case pin.Revision != 0 && f.completeCopies(i) < 2:
					t.Fatalf("pin %d has %d whole copies", i, f.completeCopies(i))
				}
			}
		}
		if f.get(testCid(0)).Revision != 0 {
			t.Errorf("all had moved after %s, before any pin went", time.Since(begun))
		}
		for i := 1; i < pins; i += 2 {
			if pin := f.get(testCid(i)); len(pin.Allocations) != 2 || pin.ReplicationFactorMin != 2 {
				t.Errorf("pin %d: %+v", i, pin)
			}
		}
	})
}
