package adder

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

const (
	batchTime  = 80 * time.Millisecond
	answerTime = 8 * batchTime // a question waits behind more blocks than an add queues
)

// congested is a peer whose answers are late.
type congested struct{ reuse.Server }

func (c congested) Keep(ctx context.Context, lease writeowner.ID, cids []api.Cid) ([]bool, error) {
	kept, err := c.Server.Keep(ctx, lease, cids)
	select {
	case <-time.After(answerTime):
	case <-ctx.Done():
	}
	return kept, err
}

func (c congested) Has(ctx context.Context, cids []api.Cid) ([]bool, error) {
	return c.Keep(ctx, 0, cids)
}

// addFarAway adds content to first, in batches of 8 blocks. It returns the time, and the blocks sent.
func addFarAway(t *testing.T, w *world, content []byte) (time.Duration, int) {
	a, began, before := w.adder(Config{BatchBytes: 8 << 10}), time.Now(), w.blocks[first]
	a.deps.Peer.Location = func(id peer.ID) []string { return []string{string(id)} }
	a.deps.Reuse = &reuse.Peers{At: func(id peer.ID) reuse.Peer { return congested{reuse.Server{Node: disk{w, id}}} }}
	if err := a.Add(t.Context(), parts(t, part{"f", bytes.NewReader(content)}), smallChunks(), func(api.AddedOutput) error { return nil }); err != nil {
		t.Fatal(err)
	}
	return time.Since(began), w.blocks[first] - before
}

// distantLease is a stream to a peer that names its lease after a round trip. It notes when each batch is sent.
type distantLease struct {
	Destination
	lease *writeowner.Remote
	sent  func()
}

func (d distantLease) Put(ctx context.Context, batch []api.Block) error {
	if len(batch) == 0 {
		d.lease.Sent()
		time.AfterFunc(answerTime, d.lease.Written)
		return nil
	}
	d.sent()
	return d.Destination.Put(ctx, batch)
}

// The head leaves at once. The rest of the first batch waits for the lease only if the peer has some of it.
func TestFirstQuestionOverlapsTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, content := newWorld(1, first), noise(1, 2<<20)
		for _, want := range [][]time.Duration{{0, answerTime, 2 * answerTime}, {0, 2 * answerTime}} {
			a, began := w.adder(Config{}), time.Now()
			var sent []time.Duration
			a.deps.Peer.Location = func(id peer.ID) []string { return []string{string(id)} }
			a.deps.Reuse = &reuse.Peers{At: func(id peer.ID) reuse.Peer { return congested{reuse.Server{Node: disk{w, id}}} }}
			a.deps.Open = func(ctx context.Context, id peer.ID) (Destination, error) {
				d, err := w.openDestination(ctx, id)
				return distantLease{d, writeowner.RemoteOf(ctx), func() { sent = append(sent, time.Since(began)) }}, err
			}
			if err := a.Add(t.Context(), parts(t, part{"f", bytes.NewReader(content)}), api.NewAddParams(), func(api.AddedOutput) error { return nil }); err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(slices.Compact(sent), want) {
				t.Errorf("blocks were sent at %v, want %v", sent, want)
			}
			content[512<<10]++ // the next add has one new chunk in its first batch
		}
	})
}

func TestNewContentDoesNotWaitForDistantAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const batches = 200
		w, old := newWorld(1, first), noise(1, batches*8<<10)
		w.stores[first] = map[cid.Cid][]byte{}
		w.hold = func(context.Context, peer.ID) error { time.Sleep(batchTime); return nil }
		if took, _ := addFarAway(t, w, old); took > (batches+5)*batchTime+answerTime {
			t.Errorf("%d new batches took the time of %d", batches, took/batchTime)
		}
		if _, sent := addFarAway(t, w, old); sent > 8 {
			t.Errorf("%d known blocks were sent, more than the head of one batch", sent)
		}
		if _, sent := addFarAway(t, w, slices.Concat(noise(2, len(old)), old)); sent > 8*(batches+maxUnasked+20) {
			t.Errorf("%d known batches were sent after a run of new ones", sent/8-batches)
		}
	})
}
