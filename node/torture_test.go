package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

// TestTorture runs adds, fetches, pins, unpins and GC concurrently on two nodes, and checks that
// pins stay complete. TORTURE sets the duration (default 3s), and SEED repeats a run.
func TestTorture(t *testing.T) {
	slow.Test(t)
	seed := uint64(time.Now().UnixNano())
	if s, err := strconv.ParseUint(os.Getenv("SEED"), 10, 64); err == nil {
		seed = s
	}
	t.Logf("SEED=%d", seed)
	length, err := time.ParseDuration(os.Getenv("TORTURE"))
	if err != nil {
		length = 3 * time.Second
	}
	ctx, cancel := context.WithTimeout(context.Background(), length+2*time.Minute)
	defer cancel()
	a, b := start(t, testConfig(t)), start(t, testConfig(t))
	source := start(t, testConfig(t))
	joinCluster(a, b, source)
	a.gc.batchSize, a.gc.marksLimit = 3, 32
	end := time.Now().Add(length)
	group, ctx := errgroup.WithContext(ctx)
	rounds := make([]int, 8)
	for worker := range 4 {
		r := rand.New(rand.NewPCG(seed, uint64(worker)))
		var former [][]byte
		group.Go(func() error {
			for ; time.Now().Before(end); rounds[worker]++ {
				if err := tortureRound(ctx, t, source, a, b, r, &former); err != nil {
					return fmt.Errorf("worker %d, round %d: %w", worker, rounds[worker], err)
				}
			}
			return nil
		})
	}
	for i, n := range []*Node{a, b} {
		r := rand.New(rand.NewPCG(seed, uint64(6+i)))
		group.Go(func() error {
			files := map[string][]byte{}
			for ; time.Now().Before(end); rounds[6+i]++ {
				if err := tortureFiles(t, n, r, files); err != nil {
					return fmt.Errorf("round %d of files in node %d: %w", rounds[6+i], i, err)
				}
			}
			return nil
		})
		group.Go(func() error {
			for ; time.Now().Before(end); rounds[4+i]++ {
				if err := n.GC(ctx, nil); err != nil && !errors.Is(err, api.ErrUnavailable) {
					return fmt.Errorf("collection %d of node %d: %w", rounds[4+i], i, err)
				}
				if err := gclock.Sleep(ctx, 50*time.Millisecond); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	t.Logf("rounds of four workers, two collectors and two writers of files: %v", rounds)
}

// tortureRound has two nodes fetch a file from a third, or writes it to one of them under a lease,
// and then pins, checks and unpins it. Every second file repeats an earlier one, whose blocks may be
// garbage.
func tortureRound(ctx context.Context, t *testing.T, source, a, b *Node, r *rand.Rand, former *[][]byte) error {
	content := func(size int) []byte {
		if len(*former) > 0 && r.IntN(2) == 0 {
			return (*former)[r.IntN(len(*former))]
		}
		data := bytesOf(r, size)
		*former = append(*former, data)
		return data
	}
	if r.IntN(2) == 0 {
		a, b = b, a
	}
	var root cid.Cid
	if r.IntN(2) == 0 {
		data := content(1 + r.IntN(3<<20))
		root = add(t, source, data, "pin=false&raw-leaves="+strconv.FormatBool(r.IntN(2) == 0))
		if err := fetchAndPin(ctx, a, source, root); err != nil {
			return err
		}
	} else {
		release, err := a.Lease(ctx)
		if err != nil {
			return err
		}
		data := content(1 + r.IntN(1<<10))
		blk := rawBlock(t, data[:min(len(data), 1<<20)])
		root = blk.Cid()
		err = errors.Join(a.PutBlocks(ctx, []blocks.Block{blk}), a.Pin(ctx, []api.Pin{dataPin(root)}))
		release()
		if err != nil {
			return err
		}
	}
	if err := fetchAndPin(ctx, b, a, root); err != nil {
		return err
	}
	for i, n := range []*Node{a, b} {
		if complete, missing, err := n.Complete(ctx, dataPin(root)); err != nil || !complete {
			return fmt.Errorf("node %d lacks %s of %s: %w", i, missing, root, errors.Join(err, errors.New("not complete")))
		}
		if err := n.Unpin(ctx, []cid.Cid{root}); err != nil {
			return err
		}
	}
	return nil
}

// tortureFiles writes, copies or removes an MFS file, and reads another.
func tortureFiles(t *testing.T, n *Node, r *rand.Rand, files map[string][]byte) error {
	name := fmt.Sprintf("/%d/%d", r.IntN(3), r.IntN(10))
	other := fmt.Sprintf("/%d/%d", r.IntN(3), r.IntN(10))
	data, known := files[name]
	switch {
	case !known:
		files[name] = bytesOf(r, 1+r.IntN(1<<20))
		if _, err := filesCommand(t, n, "write", "create=true&parents=true&raw-leaves=false&arg="+name, files[name]); err != nil {
			return err
		}
	case r.IntN(2) == 0:
		if _, err := filesCommand(t, n, "rm", "arg="+name, nil); err != nil {
			return err
		}
		delete(files, name)
	case files[other] == nil:
		if _, err := filesCommand(t, n, "cp", "parents=true&arg="+name+"&arg="+other, nil); err != nil {
			return err
		}
		files[other] = data
	}
	for name, data := range files {
		got, err := filesCommand(t, n, "read", "arg="+name, nil)
		if err != nil || !bytes.Equal(got, data) {
			return fmt.Errorf("%s has %d bytes of %d, or others: %w", name, len(got), len(data), err)
		}
		break
	}
	return nil
}

// filesCommand runs an 'ipfs files' command.
func filesCommand(t *testing.T, n *Node, name, query string, data []byte) ([]byte, error) {
	body, kind := upload(t, data)
	r := httptest.NewRequest(http.MethodPost, "/api/v0/files/"+name+"?"+query, body)
	r.Header.Set("Content-Type", kind)
	w := httptest.NewRecorder()
	n.RPC().ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		return nil, fmt.Errorf("files %s: %d %s", name, w.Code, w.Body)
	}
	return w.Body.Bytes(), nil
}

func fetchAndPin(ctx context.Context, n, from *Node, root cid.Cid) error {
	if err := n.Fetch(ctx, dataPin(root), []peer.AddrInfo{info(from)}, nil, nil); err != nil {
		return err
	}
	return n.Pin(ctx, []api.Pin{dataPin(root)})
}

func bytesOf(r *rand.Rand, size int) []byte {
	data := make([]byte, size)
	for i := range data {
		data[i] = byte(r.Uint32())
	}
	return data
}
