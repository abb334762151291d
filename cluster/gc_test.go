package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// The leader knows the freed space by the time GC returns.
func TestGarbageCollectionIsReported(t *testing.T) {
	w := newWorld(t, 1, nil)
	if _, err := w.cluster.LocalRepoGC(t.Context()); err != nil || w.reports != 1 {
		t.Errorf("%d reports, %v", w.reports, err)
	}
}

// fakeGC removes one 1,000-byte block per second, on any peer.
type fakeGC struct {
	blocks int
	at     []peer.ID // the peers that were called
	ended  int
	during func()
}

type gcNode struct {
	fakeNode
	*fakeGC
}

func (s gcNode) GC(ctx context.Context, removed func(api.RepoGCKey)) error {
	return s.sweep(ctx, testPeer(0), removed)
}

type gcRemote struct {
	remote
	*fakeGC
}

func (s gcRemote) CollectGarbage(ctx context.Context, at peer.ID, removed func(api.RepoGCKey)) error {
	return s.sweep(ctx, at, removed)
}

func (s *fakeGC) sweep(ctx context.Context, at peer.ID, removed func(api.RepoGCKey)) error {
	s.at = append(s.at, at)
	defer func() { s.ended++ }()
	for i := range s.blocks {
		select {
		case <-time.After(time.Second + time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
		if s.during != nil {
			s.during()
		}
		removed(api.RepoGCKey{Key: testCid(i), Size: 1000})
	}
	return nil
}

func newFakeGC(w *world, blocks int) *fakeGC {
	s := &fakeGC{blocks: blocks}
	w.restart(func(d *Deps) { d.Node, d.Remote = gcNode{fakeGC: s}, gcRemote{remote{world: w}, s} })
	return s
}

func TestGarbageIsCollectedInTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, nil)
		w.view[1].State = api.PeerDown
		s := newFakeGC(w, 2)
		s.during = func() {
			if report := w.cluster.LocalReport(t.Context()); (report.Collecting > 0) != (len(s.at) == 2) {
				t.Errorf("asked %d peers, and this one says it has collected for %s", len(s.at), report.Collecting)
			}
		}
		var got []string
		listed := 0
		for step, err := range w.cluster.RepoGC(t.Context(), false) {
			if err != nil {
				t.Fatal(err)
			}
			listed += len(step.Keys)
			got = append(got, fmt.Sprintf("%s %s %d %d %t", step.PeerName, step.State, step.Blocks, step.Bytes, step.Error != ""))
		}
		want := []string{"peer2 waiting 0 0 false", "peer1 waiting 0 0 false", "peer0 waiting 0 0 false", // in the order of their IDs
			"peer2 collecting 0 0 false", "peer2 collecting 0 0 false", "peer2 collecting 1 1000 false", "peer2 done 2 2000 false",
			"peer1 collecting 0 0 false", "peer1 failed 0 0 true",
			"peer0 collecting 0 0 false", "peer0 collecting 0 0 false", "peer0 collecting 1 1000 false", "peer0 done 2 2000 false"}
		if !slices.Equal(got, want) || listed != 4 {
			t.Errorf("%d keys and the steps\n%q, want\n%q", listed, got, want)
		}
	})
}

// A peer that was frozen and answers again is not skipped because of the calls that timed out meanwhile.
func TestGarbageIsCollectedAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, health := newWorld(t, 2, nil), new(sickness.Table)
		s := &fakeGC{}
		w.restart(func(d *Deps) { d.Node, d.Remote, d.Health = gcNode{fakeGC: s}, gcRemote{remote{world: w}, s}, health })
		health.Failed(testPeer(1), sickness.Calls)
		if sum, err := api.SumRepoGC(w.cluster.RepoGC(t.Context(), false)); err != nil || len(s.at) != 2 {
			t.Errorf("%+v, %v", sum, err)
		}
	})
}

// A client that disconnects stops the running GC, and no other starts.
func TestGarbageCollectionIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, nil)
		s := newFakeGC(w, 100)
		for step, err := range w.cluster.RepoGC(t.Context(), false) {
			if err != nil {
				t.Fatal(err)
			}
			if step.Blocks > 0 {
				break
			}
		}
		if len(s.at) != 1 || s.ended != 1 {
			t.Errorf("left: %d begun, %d ended", len(s.at), s.ended)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if sum, err := api.SumRepoGC(w.cluster.RepoGC(ctx, false)); err == nil || len(s.at) != 2 || s.ended != 2 || len(sum.PeerMap) != 1 {
			t.Errorf("called off: %d begun, %d ended, %v", len(s.at), s.ended, err)
		}
	})
}
