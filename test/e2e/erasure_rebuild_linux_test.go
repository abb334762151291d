//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/holdfast-ipfs/holdfast/api"
)

// twoPlusOne is a file of 8 MiB in one stripe.
type twoPlusOne struct {
	*testCluster
	root    api.Cid
	content []byte
}

func (c *testCluster) addTwoPlusOne() twoPlusOne {
	f, params := twoPlusOne{testCluster: c, content: make([]byte, 8<<20)}, api.NewAddParams()
	_, _ = rand.NewChaCha8([32]byte{}).Read(f.content) // cannot fail
	params.Erasure, params.RawLeaves = "2+1", true
	eventually(c.t, startTime, "the add", func(ctx context.Context) (err error) {
		f.root, err = c.peers[0].addBytes(ctx, f.content, params)
		return err
	})
	f.waitComplete()
	return f
}

func (f twoPlusOne) waitComplete() {
	eventually(f.t, startTime, "every shard is complete", func(ctx context.Context) error {
		info, err := f.alive()[0].rest.Status(ctx, f.root, false)
		if err == nil && (info.Sharding == nil || info.Sharding.Survives != 1) {
			return fmt.Errorf("the shards are %+v", info.Sharding)
		}
		return err
	})
}

func (f twoPlusOne) holderAt(position int) *testPeer {
	for shard, err := range f.alive()[0].rest.Allocations(f.t.Context(), api.PinFilter{Types: []api.PinType{api.TypeShard}}) {
		if err == nil {
			return f.holders(shard.Stripe.Shards[position], 1)[0]
		}
	}
	f.t.Fatal("cannot list the shards")
	return nil
}

// corruptFirstLeaf changes a byte of it on its holder's disk.
func (f twoPlusOne) corruptFirstLeaf(p *testPeer) {
	p.kill()
	found := false
	err := filepath.WalkDir(p.dir, func(path string, _ fs.DirEntry, err error) error {
		data, _ := os.ReadFile(path) // fails for a directory
		if at := bytes.Index(data, f.content[:64]); at >= 0 {
			flipByte(f.t, path, at)
			found = true
		}
		return err
	})
	if err != nil || !found {
		f.t.Fatalf("the block was not found: %v", err)
	}
	p.startReady()
}

func TestErasureRebuildsBesideADeniedBlock(t *testing.T) {
	t.Parallel()
	f := newCluster(t, 3, nil).addTwoPlusOne()
	first, second, reader := f.holderAt(0), f.holderAt(1), f.holderAt(2)
	corrupt, denied := merkledag.NewRawNode(f.content[:256<<10]), merkledag.NewRawNode(f.content[256<<10:512<<10])
	if _, err := reader.rest.Deny(t.Context(), api.NewCid(denied.Cid()), "test"); err != nil {
		t.Fatal(err)
	}
	f.corruptFirstLeaf(first)
	f.waitHealthy()
	if got, problem, err := reader.ctl(time.Minute, "cat", corrupt.Cid().String()); got != string(corrupt.RawData()) {
		t.Fatalf("the corrupt block: %v: %s", err, problem)
	}
	eventually(t, startTime, "the block is repaired", func(ctx context.Context) error {
		_, err := first.cat(ctx, corrupt.Cid().String())
		return err
	})

	second.kill()
	if _, problem, _ := reader.ctl(time.Minute, "cat", f.root.String()); !strings.Contains(problem, "denylist") {
		t.Errorf("a read of the denied block: %s", problem)
	}
}

// INV-BYTES
func TestErasureRebuildsOnExternalNodes(t *testing.T) {
	t.Parallel()
	f := newComposed(t, 1, 1, 1, 1).addTwoPlusOne()
	lost := f.holderAt(0)
	lost.kill()
	eventually(t, startTime, "the peer is removed", func(context.Context) error {
		_, problem, err := f.alive()[0].ctl(time.Minute, "peers", "rm", "--force", lost.id.String())
		if err != nil {
			return fmt.Errorf("%w: %s", err, problem)
		}
		return nil
	})
	f.waitComplete()
	f.holderAt(1).kill()
	if got, problem, err := f.alive()[0].ctl(time.Minute, "cat", f.root.String()); got != string(f.content) {
		t.Errorf("read %d bytes: %v: %s", len(got), err, problem)
	}
}

func TestErasureCommandNamesLostShards(t *testing.T) {
	t.Parallel()
	f := newCluster(t, 3, nil).addTwoPlusOne()
	reader := f.holders(f.root, 2)[0]
	eventually(t, startTime, "the index is loaded", func(ctx context.Context) error {
		status, err := reader.status(ctx, f.root)
		if err == nil && status.Status != api.StatusPinned {
			return fmt.Errorf("the pin is %s", status.Status)
		}
		return err
	})
	offset := 0 // of a lost block, because the proxy aborts a response that has begun
	if reader == f.holderAt(0) {
		offset = 256 << 10
	}
	lost := slices.DeleteFunc(f.alive(), func(p *testPeer) bool { return p == reader })
	lost[0].kill()
	lost[1].kill()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	response, err := reader.kubo(ctx, "cat", "arg", f.root.String(), "offset", fmt.Sprint(offset))
	if err == nil {
		response.Body.Close()
	}
	if problem := fmt.Sprint(err); !strings.Contains(problem, " on "+lost[0].name) || !strings.Contains(problem, " on "+lost[1].name) {
		t.Errorf("at offset %d: %s", offset, problem)
	}
}
