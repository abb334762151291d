//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A peer started without its IPFS repository refetches everything, and reports nothing as pinned
// before it has. After a bit flip on disk, the pin is not reported as pinned until the block is refetched.
func TestRepositoryDeleted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	p, via := c.peers[2], c.peers[0]
	content := map[string][]byte{}
	random := rand.NewChaCha8([32]byte{1})
	for _, size := range []int{6 << 20, 300 << 10, 1000, 10} {
		data := make([]byte, size)
		if _, err := io.ReadFull(random, data); err != nil {
			t.Fatal(err)
		}
		id, err := via.addBytes(t.Context(), data, api.AddParams{PinOptions: api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}})
		if err != nil {
			t.Fatal(err)
		}
		content[id.String()] = data
	}
	pinned := func() {
		t.Helper()
		for id, data := range content {
			c.pinnedOn(p, via, id)
			got, err := p.cat(t.Context(), id)
			if err != nil || !bytes.Equal(got, data) {
				t.Fatalf("%s has %d bytes of %s, %v; they are %d", p.name, len(got), id, err, len(data))
			}
		}
	}
	pinned()

	if _, err := p.stop(time.Minute); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(p.dir, "ipfs")); err != nil {
		t.Fatal(err)
	}
	p.start()
	pinned()

	if _, err := p.stop(time.Minute); err != nil {
		t.Fatal(err)
	}
	flipBit(t, filepath.Join(p.dir, "ipfs"), ".blob", ".car")
	p.startReady()
	for id := range content { // a read detects the corruption
		_, _ = p.cat(t.Context(), id)
	}
	if lines := p.logLines("corrupt"); len(lines) == 0 {
		t.Fatal("nobody noticed the flipped bit")
	}
	pinned()
}

// pinnedOn waits until a pin is reported as pinned on p, and immediately checks that p has the blocks.
func (c *testCluster) pinnedOn(p, via *testPeer, id string) {
	c.t.Helper()
	decoded, err := api.DecodeCid(id)
	if err != nil {
		c.t.Fatal(err)
	}
	eventually(c.t, 2*time.Minute, id+" is pinned on "+p.name, func(ctx context.Context) error {
		status, err := via.rest.Status(ctx, decoded, false)
		if err != nil {
			return err
		}
		if got := status.PeerMap[p.id.String()]; got.Status != api.StatusPinned {
			return fmt.Errorf("it is %s (%s)", got.Status, got.Error)
		}
		_, err = p.refs(ctx, id)
		// The tracker of a starting peer fetches and reports pins before its proxy serves.
		if err == nil || errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), "this peer is starting") {
			return err
		}
		if strings.Contains(err.Error(), "not") {
			c.t.Fatalf("%s says that %s has pinned %s, which is not so: %v", via.name, p.name, id, err)
		}
		return err
	})
}

// flipBit flips a bit in the middle of the largest file with one of the given extensions.
func flipBit(t *testing.T, dir string, kinds ...string) {
	t.Helper()
	var largest string
	var size int64
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || !slices.Contains(kinds, filepath.Ext(path)) {
			return err
		}
		info, err := d.Info()
		if err == nil && info.Size() > size {
			largest, size = path, info.Size()
		}
		return err
	})
	if err != nil || largest == "" {
		t.Fatalf("no file of blocks in %s: %v", dir, err)
	}
	f, err := os.OpenFile(largest, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	one := make([]byte, 1)
	if _, err := f.ReadAt(one, size/2); err != nil {
		t.Fatal(err)
	}
	one[0] ^= 4
	if _, err := f.WriteAt(one, size/2); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}
