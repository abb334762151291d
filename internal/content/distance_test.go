package content_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/importer"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/trail"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const (
	roundTrip = 80 * time.Millisecond
	linkRate  = 135e6 / 8 // bytes per second
)

// distant is a world whose only holder is a round trip away. All requests share the link.
type distant struct {
	*world
	reader *content.Reader
	sent   atomic.Int64 // bytes

	mu        sync.Mutex
	busyUntil time.Time
}

type holderStore struct {
	blocktransfer.Store
	dag ipld.DAGService
}

func (s holderStore) LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error) {
	node, err := s.dag.Get(ctx, c)
	if err != nil {
		return nil, api.ErrNotFound
	}
	return node.RawData(), nil
}

func (s holderStore) LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return contract.EachBlock(ctx, wanted, s.LocalBlock)
}

func newDistant(t *testing.T) *distant {
	d := &distant{world: newWorld(t)}
	peers := blocktransfer.Peers{Fetch: trail.WithQueries(d.fetch), Up: func() ([]peer.ID, bool) { return []peer.ID{"holder"}, true }}
	d.deps.Peers = func() contract.Reading { return trail.UnlessReceived(peers.NewSession()) }
	d.deps.Cache = peerread.NewCache(64 << 20)
	d.reader = content.New(d.deps)
	return d
}

func (d *distant) fetch(ctx context.Context, _ peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		backoff.Sleep(ctx, roundTrip)
		for b, err := range (blocktransfer.Server{Store: holderStore{dag: d.dag}}).Blocks(ctx, wanted) {
			if ctx.Err() != nil || !backoff.Sleep(ctx, d.transmit(len(b.Data))) {
				yield(api.Block{}, ctx.Err())
				return
			}
			if !yield(b, err) {
				return
			}
		}
	}
}

func (d *distant) transmit(size int) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sent.Add(int64(size))
	wait := max(0, time.Until(d.busyUntil)) + timeOnLink(size)
	d.busyUntil = time.Now().Add(wait)
	return wait
}

func timeOnLink(size int) time.Duration {
	return time.Duration(float64(size) / linkRate * float64(time.Second))
}

// chunked adds a file as an add with the default options does.
func (d *distant) chunked(data []byte) ipld.Node {
	node, err := importer.BuildDagFromReader(d.dag, chunk.DefaultSplitter(bytes.NewReader(data)))
	d.must(err)
	return node
}

// numbered adds a directory whose entries are named 000, 001 and so on.
func (d *distant) numbered(entries ...ipld.Node) ipld.Node {
	dir := merkledag.NodeWithData(unixfs.FolderPBData())
	for i, entry := range entries {
		d.must(dir.AddNodeLink(fmt.Sprintf("%03d", i), entry))
	}
	return d.add(dir)
}

func (d *distant) cat(ctx context.Context, path string, to io.Writer) error {
	_, f, err := d.reader.OpenFile(caller.Self(ctx), api.Path("/ipfs/"+path))
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(to, f)
	return err
}

// tripsBeyondLink returns the round trips that a read has taken besides the time of its bytes.
func (d *distant) tripsBeyondLink(began time.Time) float64 {
	return float64(time.Since(began)-timeOnLink(int(d.sent.Load()))) / float64(roundTrip)
}

func TestPathTakesOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, began := newDistant(t), time.Now()
		root := d.numbered(d.numbered(d.chunked([]byte("other")), d.numbered(d.chunked([]byte("content")))))
		var got bytes.Buffer
		d.must(d.cat(t.Context(), root.Cid().String()+"/000/001/000", &got))
		if trips := d.tripsBeyondLink(began); trips > 1.01 || got.String() != "content" {
			t.Errorf("%q after %.1f round trips", got.String(), trips)
		}
	})
}

func TestTarAtADistance(t *testing.T) {
	for name, test := range map[string]struct {
		files, size, everyTenth int
		trips                   float64
	}{
		"small files":  {200, 4 << 10, 4 << 10, 5},
		"mixed sizes":  {200, 4 << 10, 100 << 10, 6},
		"three chunks": {60, 600 << 10, 600 << 10, 8},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, began := newDistant(t), time.Now()
			var files []ipld.Node
			for i := range test.files {
				size := test.size
				if i%10 == 9 {
					size = test.everyTenth
				}
				files = append(files, d.chunked(randomBytes(byte(i), size)))
			}
			d.must(d.reader.WriteArchive(caller.Self(t.Context()), api.Path("/ipfs/"+d.numbered(files...).Cid().String()), api.ArchiveTar, io.Discard))
			if trips := d.tripsBeyondLink(began); trips > test.trips {
				t.Errorf("%s: %.1f round trips", name, trips)
			}
		})
	}
}

func TestLargeFileFillsTheLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 48 << 20
		d, began := newDistant(t), time.Now()
		d.must(d.cat(t.Context(), d.chunked(randomBytes(1, size)).Cid().String(), io.Discard))
		if used := float64(timeOnLink(size)) / float64(time.Since(began)); used < 0.85 || d.sent.Load() > size*101/100 {
			t.Errorf("%.2f of the link's rate, with %d bytes", used, d.sent.Load())
		}
	})
}

func TestReadersShareOneFetch(t *testing.T) {
	for _, apart := range []time.Duration{0, 100 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			const size = 32 << 20
			d := newDistant(t)
			root := d.chunked(randomBytes(1, size)).Cid().String()
			var readers sync.WaitGroup
			for range 8 {
				readers.Go(func() {
					if err := d.cat(t.Context(), root, io.Discard); err != nil {
						t.Error(err)
					}
				})
				time.Sleep(apart)
			}
			readers.Wait()
			if fetches := float64(d.sent.Load()) / size; fetches > 1.2 {
				t.Errorf("%s apart: %.2f fetches", apart, fetches)
			}
		})
	}
}
