package state_test

import (
	"context"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// pinned returns the command for a new pin.
func pinned(n int) []byte {
	return state.PinCommand{Pin: testPin(n, testPeer(1)), At: epoch}.Encode()
}

// wantPinned checks through every read method that the first n pins exist and the next n do not.
func wantPinned(t testing.TB, p *state.Pinset, n int) {
	t.Helper()
	cids := make([]cid.Cid, 2*n)
	for i := range cids {
		cids[i] = testCid(i)
	}
	pins := make([]api.Pin, len(cids))
	if err := p.GetMany(cids, pins); err != nil {
		t.Fatal(err)
	}
	for i, c := range cids {
		_, found, err := p.Get(c)
		if err != nil || found != (i < n) || pins[i].Cid.Defined() != (i < n) {
			t.Fatalf("pin %d of %d: %v, among many %v, %v", i, n, found, pins[i].Cid.Defined(), err)
		}
	}
}

// A new pinset has a complete filter; a reopened or restored one has none until it is built. The
// results are the same.
func TestSurvey(t *testing.T) {
	const n = 100
	fs := vfs.NewMem()
	p := open(t, fs, "pinset")
	if !p.FilterComplete() {
		t.Error("an empty pinset knows nothing")
	}
	var commands [][]byte
	for i := range n {
		commands = append(commands, pinned(i))
	}
	apply(t, p, 1, commands...)
	wantPinned(t, p, n)
	if err := p.Checkpoint("checkpoint"); err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	p = open(t, fs, "pinset")
	again := func() {
		t.Helper()
		if p.FilterComplete() {
			t.Error("it knows what it has not read")
		}
		wantPinned(t, p, n)
		if err := p.BuildFilter(t.Context()); err != nil || !p.FilterComplete() {
			t.Fatalf("survey: %v, %v", err, p.FilterComplete())
		}
		wantPinned(t, p, n)
	}
	again()
	for _, command := range []int{1, n} { // small and large entries
		for i, result := range apply(t, p, p.Applied()+1, commands[:command]...) {
			if code(result.Err) != api.CodeConflict {
				t.Errorf("pin %d, which is there, was pinned as a new one: %+v", i, result)
			}
		}
	}
	empty := open(t, fs, "other")
	apply(t, empty, 1, state.InitClusterCommand{ClusterID: "c", Member: testMember(1)}.Encode())
	p = empty
	if err := p.Restore("checkpoint"); err != nil {
		t.Fatal(err)
	}
	again()
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.BuildFilter(stopped); err != nil || p.FilterComplete() {
		t.Errorf("a survey that was stopped: %v, done: %v", err, p.FilterComplete())
	}
	wantPinned(t, p, n)
}

// Failed lookups trigger a filter build.
func TestSurveyIsDue(t *testing.T) {
	fs := vfs.NewMem()
	p := open(t, fs, "pinset")
	apply(t, p, 1, pinned(0), pinned(1))
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	for name, miss := range map[string]func(p *state.Pinset, n int){
		"get": func(p *state.Pinset, n int) {
			if _, found, err := p.Get(testCid(n)); found || err != nil {
				t.Errorf("get: %v, %v", found, err)
			}
		},
		"get many": func(p *state.Pinset, n int) {
			if err := p.GetMany([]cid.Cid{testCid(n)}, make([]api.Pin, 1)); err != nil {
				t.Error(err)
			}
		},
		"apply": func(p *state.Pinset, n int) {
			apply(t, p, p.Applied()+1, state.UnpinCommand{Cid: testCid(n), At: epoch}.Encode())
		},
		"apply many": func(p *state.Pinset, n int) {
			var commands [][]byte
			for i := range 40 {
				commands = append(commands, state.UnpinCommand{Cid: testCid(n + i), At: epoch}.Encode())
			}
			apply(t, p, p.Applied()+1, commands...)
		},
	} {
		p := open(t, fs, "pinset")
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- p.Survey(ctx) }()
		for n := 10; !p.FilterComplete(); n++ {
			miss(p, n)
			runtime.Gosched()
		}
		cancel()
		if err := <-done; err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A filter built during concurrent Applies misses no pin.
func TestSurveyDuringApply(t *testing.T) {
	n := 3000
	if raced {
		n /= 10
	}
	p := open(t, vfs.NewMem(), "pinset")
	done := make(chan error, 1)
	stop, cancel := context.WithCancel(t.Context())
	go func() {
		var err error
		for err == nil && stop.Err() == nil {
			err = p.BuildFilter(t.Context())
		}
		done <- err
	}()
	for i := range n {
		apply(t, p, uint64(2*i+1), pinned(i))
		if _, found, err := p.Get(testCid(i)); err != nil || !found {
			t.Fatalf("pin %d was missed: %v, %v", i, found, err)
		}
		if i >= 10 { // keep the pinset small, so that builds are frequent
			apply(t, p, uint64(2*i+2), state.UnpinCommand{Cid: testCid(i - 10), Expect: uint64(2*(i-10) + 1), At: epoch}.Encode())
		}
	}
	cancel()
	if err := <-done; err != nil || !p.FilterComplete() {
		t.Fatalf("survey: %v", err)
	}
	for i := range n {
		if _, found, err := p.Get(testCid(i)); err != nil || found != (i >= n-10) {
			t.Fatalf("pin %d: %v, %v", i, found, err)
		}
	}
}
