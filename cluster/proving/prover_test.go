package proving

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/replica/proof"
	"github.com/holdfast-ipfs/holdfast/state"
)

// world is a cluster of three peers with one single-block pin.
type world struct {
	t       *testing.T
	pin     api.Pin
	state   *state.Pinset
	members []*member
	view    []api.PeerView
}

type member struct {
	*Prover
	world     *world
	id        peer.ID
	mu        sync.Mutex // guards the fields below while peers run challenges
	blocks    map[cid.Cid][]byte
	status    api.TrackerStatus
	mode      api.PinMode // the mode it has pinned; "" if it does not report one
	recovered int         // number of Recover calls

	away  bool
	older bool
	lies  bool // signs proofs for blocks it lacks

	floods         bool // sends an oversized statement
	provesFromRoot bool // an older version that always proves from the root

	evades bool // reports pinned, except in answers to challenges
}

func newWorld(t *testing.T) *world {
	pinset, err := state.Open(vfs.NewMem(), "state")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pinset.Close() })
	data := []byte("some content")
	hash, err := multihash.Sum(data, multihash.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, state: pinset, pin: api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, hash)), Type: api.TypeData}}
	w.pin.Mode, w.pin.ReplicationFactorMin, w.pin.ReplicationFactorMax = api.ModeRecursive, 3, 3
	for n := range byte(3) {
		key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{n}, ed25519.SeedSize)))
		if err != nil {
			t.Fatal(err)
		}
		id, err := peer.IDFromPrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		m := &member{world: w, id: id, status: api.StatusPinned, blocks: map[cid.Cid][]byte{w.pin.Cid.Cid: data}}
		others := peers.New(peers.Deps{Self: id, State: pinset, Raft: w, Monitor: w, Timeout: 5 * time.Second, Wall: time.Now})
		m.Prover = New(Deps{Self: id, Key: key, State: pinset, Node: m, Tracker: m, Remote: w, Peers: others, Timeout: 5 * time.Second,
			Wall: time.Now, Logger: slog.New(slog.DiscardHandler)})
		w.members = append(w.members, m)
		w.pin.Allocations = append(w.pin.Allocations, id)
	}
	slices.SortFunc(w.members, func(a, b *member) int { return strings.Compare(string(a.id), string(b.id)) }) // the order of reports
	if _, err := pinset.Apply(1, [][]byte{state.PinCommand{Pin: w.pin, At: time.Now()}.Encode()}); err != nil {
		t.Fatal(err)
	}
	return w
}

func (w *world) Members() (out []api.RaftMember) {
	for _, m := range w.members {
		out = append(out, api.RaftMember{ID: m.id, Voter: true})
	}
	return out
}

func (w *world) IsLeader() bool          { return false }
func (w *world) Leader() (peer.ID, bool) { return w.members[0].id, true }
func (w *world) View() []api.PeerView    { return w.view }

func (w *world) of(id peer.ID) *member {
	for _, m := range w.members {
		if m.id == id {
			return m
		}
	}
	panic("no such peer")
}

func (w *world) Prove(ctx context.Context, to peer.ID, in api.Challenge) (api.ChallengeAnswer, error) {
	m := w.of(to)
	m.mu.Lock()
	away, evades := m.away, m.evades
	m.mu.Unlock()
	switch {
	case away:
		return api.ChallengeAnswer{}, api.Errorf(api.CodeUnavailable, "cannot be reached: dial 10.0.0.7")
	case m.older:
		return api.ChallengeAnswer{}, api.Errorf(api.CodeUnsupported, "it is of an older version")
	case evades:
		return api.ChallengeAnswer{Status: api.StatusPinned}, nil
	case m.floods:
		return api.ChallengeAnswer{Status: api.StatusPinned, Statement: make([]byte, 100<<20)}, nil
	case m.lies:
		signed, err := proof.Sign(m.deps.Key, proof.Statement{Cid: in.Cid, Mode: api.ModeRecursive, Nonce: in.Nonce}, nil)
		return api.ChallengeAnswer{Status: api.StatusPinned, Statement: signed}, err
	}
	if m.provesFromRoot {
		in.From = api.Cid{}
	}
	return m.LocalProve(ctx, in)
}

func (w *world) Recover(_ context.Context, to peer.ID, c api.Cid) (api.PinInfo, error) {
	_, err := w.of(to).Recover(c.Cid)
	return api.PinInfo{}, err
}

func (w *world) Status(_ context.Context, to peer.ID, c api.Cid) (api.PinInfo, error) {
	return w.of(to).statusOf(c), nil
}

// set replaces the peer's blocks and returns its number of Recover calls.
func (m *member) set(blocks map[cid.Cid][]byte) (recovered int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.blocks, m.status = blocks, api.StatusPinned
	return m.recovered
}

func (m *member) statusOf(c api.Cid) api.PinInfo {
	m.mu.Lock()
	defer m.mu.Unlock()
	return api.PinInfo{Cid: c, Peer: m.id, Mode: m.mode, PinInfoShort: api.PinInfoShort{Status: m.status, Blocks: 1, Bytes: 12}}
}

func (m *member) StatusAll(q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) { yield(m.statusOf(q.Cids[0]), nil) }
}

func (m *member) setAway(away bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.away = away
}

// Recover detects a missing block.
func (m *member) Recover(c cid.Cid) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.recovered++
	if _, has := m.blocks[c]; !has {
		m.status = api.StatusPinQueued
	}
	return m.status != api.StatusPinned, nil
}

func (m *member) LocalBlock(_ context.Context, c cid.Cid) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if data, has := m.blocks[c]; has {
		return data, nil
	}
	return nil, api.Errorf(api.CodeNotFound, "block %s is not here", c)
}

// Block also reads from the other members.
func (m *member) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	for _, other := range append([]*member{m}, m.world.members...) {
		if data, err := other.LocalBlock(ctx, c); err == nil {
			return data, nil
		}
	}
	return nil, api.Errorf(api.CodeNotFound, "no node here has block %s", c)
}

// prove collects a proof through a peer and returns the verified results.
func (w *world) prove(by *member) []api.Proven {
	w.t.Helper()
	report, err := by.Prove(w.t.Context(), api.Challenge{Cid: w.pin.Cid})
	if err != nil {
		w.t.Fatal(err)
	}
	proven, err := proof.Verify(report)
	if err != nil || len(proven) != len(w.members) {
		w.t.Fatalf("%+v, %v", proven, err)
	}
	return proven
}

func TestProve(t *testing.T) {
	w := newWorld(t)
	a, b, c := w.members[0], w.members[1], w.members[2]
	for _, one := range w.prove(a) {
		if one.Error != "" || one.Bytes != 12 {
			t.Errorf("all have it: %+v", one)
		}
	}

	// A peer that lost a block reports it and refetches it; meanwhile it no longer claims the pin.
	data := b.blocks
	b.blocks = nil
	if proven := w.prove(a); !strings.Contains(proven[1].Error, "is missing") || proven[0].Error+proven[2].Error != "" || b.recovered != 1 {
		t.Errorf("the second has lost it, and looked %d times: %+v", b.recovered, proven)
	}
	if conditions := a.Conditions(); len(conditions) != 1 || conditions[0].Name != api.AlertUnproven || !strings.Contains(conditions[0].Message, b.id.String()) || !strings.Contains(conditions[0].Message, w.pin.Cid.String()) {
		t.Errorf("conditions: %+v", conditions)
	}
	if proven := w.prove(a); !strings.Contains(proven[1].Error, "no complete copy yet") || len(a.Conditions()) != 0 {
		t.Errorf("while it is fetched: %+v, %+v", proven, a.Conditions())
	}
	b.blocks, b.status = data, api.StatusPinned

	// A peer that signs without reading is detected and must verify its pin.
	c.lies = true
	if proven := w.prove(a); !strings.Contains(proven[2].Error, "digest mismatch") || c.recovered != 1 || len(a.Conditions()) != 1 {
		t.Errorf("the third lies, and looked %d times: %+v, %+v", c.recovered, proven, a.Conditions())
	}
	c.lies, c.evades = false, true
	if proven := w.prove(a); !strings.Contains(proven[2].Error, "reports the pin as pinned but sends no proof") || len(a.Conditions()) != 1 {
		t.Errorf("the third evades: %+v, %+v", proven, a.Conditions())
	}
	c.evades, c.floods = false, true
	if proven := w.prove(a); !strings.Contains(proven[2].Error, "100 MiB") || len(a.Conditions()) != 1 {
		t.Errorf("the third sends very much: %+v, %+v", proven, a.Conditions())
	}
	c.floods, c.lies, c.away = false, false, true
	if proven := w.prove(a); proven[2].Error != "the peer does not answer" || len(a.Conditions()) != 1 {
		t.Errorf("it is away: %+v, %+v", proven, a.Conditions())
	}

	for what, in := range map[string]api.Challenge{"a guess": {Cid: w.pin.Cid, Nonce: "1"}, "no pin": {Nonce: "nobody knew"}, "no text": {Cid: w.pin.Cid, Nonce: "\xff\xfe\xfd\xfc\xfb\xfa\xf9\xf8"}} {
		if _, err := a.Prove(t.Context(), in); err == nil {
			t.Errorf("%s is no error", what)
		}
	}
	if c.away = false; len(w.prove(a)) != 3 || len(a.Conditions()) != 0 {
		t.Errorf("all have it, and it says %+v", a.Conditions())
	}
	if _, err := a.LocalProve(t.Context(), api.Challenge{Cid: api.NewCid(cid.NewCidV1(cid.DagProtobuf, w.pin.Cid.Hash())), Nonce: "nobody knew"}); err == nil {
		t.Error("what is not pinned was shown")
	}
}

// A peer that has pinned less depth than is now required does not claim the pin, and does not fail.
func TestProveAfterDepthIncrease(t *testing.T) {
	w := newWorld(t)
	a, b := w.members[0], w.members[1]
	b.mode = api.ModeDirect
	if proven := w.prove(a); !strings.Contains(proven[1].Error, "no complete copy yet") || len(a.Conditions()) != 0 || b.recovered != 0 {
		t.Errorf("it was a direct pin: %+v, %+v", proven, a.Conditions())
	}
}

// A failed pin whose blocks no peer has does not starve other challenges.
func TestRoundWithoutBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b := w.members[0], w.members[1]
		for _, m := range w.members {
			m.set(nil)
		}
		a.failed.record(b.id, w.pin.Cid, failed, "gone")
		time.Sleep(2 * challengeInterval)
		if err := a.round(t.Context()); err == nil {
			t.Error("it was asked about what nobody has")
		}
		if _, _, again := a.failed.oldest(); again || len(a.Conditions()) != 1 {
			t.Errorf("it comes next again: %t; and is told: %+v", again, a.Conditions())
		}
	})
}

// Repeated challenges for unavailable blocks do not stop a peer from answering others.
func TestProveDuringStalledChallenges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a := w.members[0]
		a.deps.Node = stalled{a}
		ctx, cancel := context.WithCancel(t.Context())
		var asking sync.WaitGroup
		for range 10 {
			asking.Go(func() { _, _ = a.Prove(ctx, api.Challenge{Cid: w.pin.Cid}) })
		}
		synctest.Wait()
		for _, one := range w.prove(w.members[1]) {
			if one.Error != "" {
				t.Errorf("%+v", one)
			}
		}
		cancel()
		asking.Wait()
	})
}

// stalled waits forever for remote blocks.
type stalled struct{ *member }

func (h stalled) Block(ctx context.Context, _ cid.Cid) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// Background rounds detect a missing copy and retry it until it passes. Older peers raise no alert.
func TestRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, c := w.members[0], w.members[1], w.members[2]
		c.older = true
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			a.Run(ctx)
		}()
		later := func(d time.Duration) {
			time.Sleep(d)
			synctest.Wait()
		}
		later(time.Hour)
		if conditions := a.Conditions(); len(conditions) != 0 || b.set(nil)+c.set(a.blocks) != 0 {
			t.Errorf("all is well, and it says %+v", conditions)
		}
		for range 1000 { // the next challenge, at least 30 s later, passes
			if later(10 * time.Second); len(a.Conditions()) > 0 {
				break
			}
		}
		if conditions := a.Conditions(); len(conditions) != 1 || b.set(a.blocks) != 1 {
			t.Errorf("what is gone was not found: %+v", conditions)
		}
		if later(3 * time.Minute); len(a.Conditions()) != 0 {
			t.Errorf("it is there again, and it says %+v", a.Conditions())
		}
		cancel()
		<-done
	})
}

// The list of failures is bounded.
func TestFailuresAreBounded(t *testing.T) {
	var f failures
	for n := range 2 * maxFailures {
		hash, err := multihash.Sum(fmt.Append(nil, n), multihash.SHA2_256, -1)
		if err != nil {
			t.Fatal(err)
		}
		f.record("peer", api.NewCid(cid.NewCidV1(cid.Raw, hash)), failed, "gone")
	}
	if len(f.all) != maxFailures {
		t.Errorf("%d are remembered", len(f.all))
	}
}
