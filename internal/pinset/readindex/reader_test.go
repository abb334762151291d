package readindex

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// The world's leader is "a". Its log ends in an empty entry.
const (
	leaderTerm  = 7
	changeIndex = 40
	commitIndex = 41
	entryIndex  = 42 // of an entry committed for a read
)

// fakePeer is how another peer answers.
type fakePeer struct {
	term  uint64
	delay time.Duration
	old   bool // runs an earlier release
}

// world is the Log and the Remote of one peer. Peer IDs are single letters.
type world struct {
	self   peer.ID
	voters string
	peers  map[peer.ID]fakePeer

	mu    sync.Mutex
	calls []string
}

func newWorld(self peer.ID, voters string) (*world, *Reader) {
	w := &world{self: self, voters: voters, peers: map[peer.ID]fakePeer{}}
	for i, id := range "abcdel" {
		w.peers[peer.ID(id)] = fakePeer{term: leaderTerm, delay: time.Duration(i+1) * time.Millisecond}
	}
	return w, New(Deps{Self: self, Log: fakeLog{w}, Remote: fakeRemote{w}, PinsetIndex: func() uint64 { return changeIndex }})
}

func (w *world) record(call string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls = append(w.calls, call)
}

// want checks the result of a read, and the calls since the last check.
func (w *world) want(t *testing.T, read func(context.Context) (uint64, error), index uint64, calls string) {
	t.Helper()
	got, err := read(t.Context())
	slices.Sort(w.calls)
	if made := strings.Join(w.calls, " "); err != nil || got != index || made != calls {
		t.Errorf("index %d, %v after the calls %q; want %d after %q", got, err, made, index, calls)
	}
	w.calls = nil
}

type fakeLog struct{ *world }

func (fakeLog) Leader() (peer.ID, bool)                   { return "a", true }
func (fakeLog) Term() uint64                              { return leaderTerm }
func (fakeLog) MembersIndex() uint64                      { return 1 }
func (fakeLog) WaitApplied(context.Context, uint64) error { return nil }

func (l fakeLog) Leadership() (term, commit uint64, voters []peer.ID, ok bool) {
	for _, id := range l.voters {
		voters = append(voters, peer.ID(id))
	}
	return leaderTerm, commitIndex, voters, l.self == "a"
}

func (l fakeLog) ReadIndex(context.Context) (uint64, error) {
	l.record("commit")
	return entryIndex, nil
}

type fakeRemote struct{ *world }

func (r fakeRemote) Term(ctx context.Context, to peer.ID) (uint64, error) {
	r.record(string(to))
	switch p := r.peers[to]; {
	case !backoff.Sleep(ctx, p.delay):
		return 0, api.Errorf(api.CodeUnavailable, "no answer")
	case p.old:
		return 0, api.Errorf(api.CodeUnsupported, "no such method")
	default:
		return p.term, nil
	}
}

func (r fakeRemote) ConfirmedIndex(ctx context.Context, to peer.ID, _ uint64) (uint64, error) {
	_, err := r.Term(ctx, to)
	return changeIndex, err
}

func (r fakeRemote) ReadIndex(ctx context.Context, _ peer.ID) (uint64, error) {
	return fakeLog(r).ReadIndex(ctx)
}

// Only a majority of the voters, in the leader's term, confirms a read without a log entry (INV-LINEAR).
func TestConfirmation(t *testing.T) {
	later, silent, old := fakePeer{term: leaderTerm + 1}, fakePeer{delay: time.Hour}, fakePeer{old: true}
	for name, c := range map[string]struct {
		voters     string
		caller     peer.ID
		callerTerm uint64
		peers      map[peer.ID]fakePeer
		index      uint64
		calls      string
	}{
		"alone":                  {voters: "a", index: changeIndex},
		"leader of three":        {voters: "abc", index: changeIndex, calls: "b c"},
		"voter of three":         {voters: "abc", caller: "b", callerTerm: leaderTerm, index: changeIndex},
		"voter in a later term":  {voters: "abc", caller: "b", callerTerm: leaderTerm + 1, index: changeIndex, calls: "b c"},
		"voter of five":          {voters: "abcde", caller: "b", callerTerm: leaderTerm, index: changeIndex, calls: "b c d e"},
		"learner":                {voters: "abc", caller: "l", callerTerm: leaderTerm, index: changeIndex, calls: "b c"},
		"leader counts once":     {voters: "abc", caller: "a", callerTerm: leaderTerm, index: changeIndex, calls: "b c"},
		"one silent":             {voters: "abc", peers: map[peer.ID]fakePeer{"b": silent}, index: changeIndex, calls: "b c"},
		"deposed":                {voters: "abc", peers: map[peer.ID]fakePeer{"b": later, "c": later}, index: entryIndex, calls: "b c commit"},
		"cut off":                {voters: "abc", peers: map[peer.ID]fakePeer{"b": silent, "c": silent}, index: entryIndex, calls: "b c commit"},
		"older voters":           {voters: "abc", peers: map[peer.ID]fakePeer{"b": old, "c": old}, index: entryIndex, calls: "b c commit"},
		"half of four":           {voters: "abcd", peers: map[peer.ID]fakePeer{"b": later, "c": silent}, index: entryIndex, calls: "b c commit d"},
		"leader removing itself": {voters: "bc", peers: map[peer.ID]fakePeer{"c": silent}, index: entryIndex, calls: "b c commit"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, r := newWorld("a", c.voters)
				for id, p := range c.peers {
					w.peers[id] = p
				}
				w.want(t, func(ctx context.Context) (uint64, error) { return r.IndexFor(ctx, c.caller, c.callerTerm) }, c.index, c.calls)
			})
		})
	}
}

func TestOnlyTheFastestVotersAreAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, r := newWorld("a", "abcde")
		w.want(t, r.Index, changeIndex, "b c d e")
		w.want(t, r.Index, changeIndex, "b c")

		w.peers["b"] = fakePeer{delay: time.Hour}
		w.want(t, r.Index, changeIndex, "b b c c d e")
		w.want(t, r.Index, changeIndex, "c d")

		w.voters = "abcel" // a former voter must not count
		w.want(t, r.Index, changeIndex, "b c e l")

		w.peers["b"] = fakePeer{term: leaderTerm}
		time.Sleep(fastestPeriod)
		w.want(t, r.Index, changeIndex, "b c e l")
		w.want(t, r.Index, changeIndex, "b c")
	})
}

func TestOlderPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, r := newWorld("a", "ab")
		w.peers["b"] = fakePeer{old: true}
		w.want(t, r.Index, entryIndex, "b commit")
		w.peers["b"] = fakePeer{term: leaderTerm}
		w.want(t, r.Index, entryIndex, "commit")
		time.Sleep(commitPeriod)
		w.want(t, r.Index, changeIndex, "b")

		w, r = newWorld("b", "ab")
		w.want(t, r.Index, changeIndex, "a")
		w.peers["a"] = fakePeer{old: true}
		w.want(t, r.Index, entryIndex, "a commit")
	})
}

// Reads that arrive during a call share the next one.
func TestReadsShareCalls(t *testing.T) {
	for self, calls := range map[peer.ID]string{"a": "b b", "b": "a a"} {
		synctest.Test(t, func(t *testing.T) {
			w, r := newWorld(self, "ab")
			w.want(t, func(ctx context.Context) (uint64, error) {
				var reads sync.WaitGroup
				for range 20 {
					reads.Go(func() { _, _ = r.Index(ctx) })
					synctest.Wait()
				}
				defer reads.Wait()
				return r.Index(ctx)
			}, changeIndex, calls)
		})
	}
}
