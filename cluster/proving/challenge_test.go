package proving

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// chain pins a chain of blocks on all members and returns the CIDs, root first.
func (w *world) chain(length int, mode api.PinMode) (pin api.Pin, down []cid.Cid) {
	w.t.Helper()
	a := w.members[0]
	down = []cid.Cid{w.pin.Cid.Cid}
	for range length - 1 {
		data := fmt.Appendf(nil, `{"below":{"/":%q}}`, down[0])
		hash, err := multihash.Sum(data, multihash.SHA2_256, -1)
		if err != nil {
			w.t.Fatal(err)
		}
		down = append([]cid.Cid{cid.NewCidV1(cid.DagJSON, hash)}, down...)
		a.blocks[down[0]] = data
	}
	for _, m := range w.members[1:] {
		m.blocks = maps.Clone(a.blocks)
	}
	pin = w.pin
	pin.Cid, pin.Mode = api.NewCid(down[0]), mode
	if _, err := w.state.Apply(2, [][]byte{state.RaiseVersionCommand{Version: state.CommandVersion}.Encode(), state.PinCommand{Pin: pin, At: time.Now()}.Encode()}); err != nil {
		w.t.Fatal(err)
	}
	pin, _, err := w.state.Get(pin.Cid.Cid)
	if err != nil {
		w.t.Fatal(err)
	}
	return pin, down
}

// A missing block at the end of a long chain is eventually detected. A proof from the root, as
// older versions send, is accepted.
func TestProveDeep(t *testing.T) {
	w := newWorld(t)
	a, b, c := w.members[0], w.members[1], w.members[2]
	c.provesFromRoot = true
	pin, down := w.chain(101, api.ModeRecursive)
	for range 200 {
		for _, m := range []*member{b, c} {
			if result, why, _ := a.challengeOne(t.Context(), pin, m.id); result != passed {
				t.Fatalf("it has the chain, and %s", why)
			}
		}
	}
	delete(b.blocks, down[100])
	for range 200 { // each challenge has a one in three chance
		if result, _, _ := a.challengeOne(t.Context(), pin, b.id); result == failed {
			return
		}
	}
	t.Error("the missing lowest block is never challenged")
}

// No challenge goes below a pin's depth limit, even one from an older peer.
func TestProveDepthLimited(t *testing.T) {
	w := newWorld(t)
	a, b := w.members[0], w.members[1]
	pin, down := w.chain(101, "recursive-4")
	for _, c := range down[5:] {
		delete(b.blocks, c)
	}
	for range 200 {
		if in := a.newChallenge(t.Context(), pin); in.From.Defined() {
			t.Fatalf("the challenge starts at %s", in.From)
		}
		if result, why, _ := a.challengeOne(t.Context(), pin, b.id); result != passed {
			t.Fatalf("it has its five levels, and %s", why)
		}
	}
	answer, err := b.LocalProve(t.Context(), api.Challenge{Cid: pin.Cid, From: api.NewCid(down[50]), Nonce: "nobody knew"})
	if err != nil || answer.Missing.Defined() || len(answer.Statement) == 0 {
		t.Errorf("asked from a lower block on: %+v, %v", answer, err)
	}
}

// A peer does not fail for learning of a mode change before or after the challenger.
func TestProveAnotherMode(t *testing.T) {
	for _, modes := range [][2]api.PinMode{{api.ModeRecursive, api.ModeDirect}, {api.ModeDirect, api.ModeRecursive}, {"recursive-4", api.ModeRecursive}} {
		w := newWorld(t)
		a, b := w.members[0], w.members[1]
		pin, _ := w.chain(101, modes[0])
		pin.Mode = modes[1]
		for range 20 {
			if result, why, _ := a.challengeOne(t.Context(), pin, b.id); result != inconclusive || b.recovered > 0 {
				t.Fatalf("%v: %d, %s", modes, result, why)
			}
		}
		b.lies = true
		if result, why, _ := a.challengeOne(t.Context(), pin, b.id); result != failed {
			t.Errorf("%v: it lies, which is %d, %s", modes, result, why)
		}
	}
}

// A peer that knows the current mode and answers for another one fails.
func TestProveAnotherModeKnowingly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b := w.members[0], w.members[1]
		pin, _ := w.chain(101, api.ModeDirect) // the mode that b answers for
		pin.Mode = api.ModeRecursive
		for _, test := range []struct {
			what              string
			revision, applied uint64
			want              outcome
		}{{"it is behind", pin.Revision, pin.Revision - 1, inconclusive}, {"it knows", pin.Revision, pin.Revision, failed}, {"the pin has changed meanwhile", pin.Revision - 1, pin.Revision, inconclusive}} {
			wg := pin
			wg.Revision = test.revision
			w.view = []api.PeerView{{State: api.PeerUp, Report: api.PeerReport{Peer: b.id, Applied: test.applied}}}
			if result, why, _ := a.challengeOne(t.Context(), wg, b.id); result != test.want {
				t.Errorf("%s: %d, %s", test.what, result, why)
			}
		}
	})
}

// slowNode delays every block read.
type slowNode struct{ *member }

func (s slowNode) LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error) {
	select {
	case <-time.After(20 * time.Millisecond):
		return s.member.LocalBlock(ctx, c)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// A very long chain on a slow disk can still be challenged.
func TestProveDeepSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b := w.members[0], w.members[1]
		pin, _ := w.chain(1001, api.ModeRecursive)
		a.deps.Node = slowNode{a}
		if result, why, _ := a.challengeOne(t.Context(), pin, b.id); result != passed {
			t.Errorf("it has the chain, and %d, %s", result, why)
		}
	})
}

// rootless times out fetching a pin's root from other peers.
type rootless struct {
	*member
	root cid.Cid
}

func (r rootless) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	if c == r.root {
		return nil, context.DeadlineExceeded
	}
	return r.member.Block(ctx, c)
}

// An older peer does not fail if its statement cannot be checked.
func TestProveDeepUncompared(t *testing.T) {
	w := newWorld(t)
	a, c := w.members[0], w.members[2]
	c.provesFromRoot = true
	pin, _ := w.chain(101, api.ModeRecursive)
	a.deps.Node, a.status = rootless{a, pin.Cid.Cid}, api.StatusPinning
	for range 50 {
		if result, why, _ := a.challengeOne(t.Context(), pin, c.id); result != inconclusive || c.recovered > 0 {
			t.Fatalf("%d, %s", result, why)
		}
	}
}
