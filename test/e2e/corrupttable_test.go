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
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A bit flip in a table of small blocks makes GC fail. The procedure in the alert and
// docs/operations/recovery.md fixes that and loses nothing, not even content that only this peer has.
func TestUnreadableTable(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	via, p := c.peers[0], c.peers[1]
	random := rand.NewChaCha8([32]byte{8})
	add := func(size int, params api.AddParams) (string, []byte) {
		t.Helper()
		data := make([]byte, size)
		if _, err := io.ReadFull(random, data); err != nil {
			t.Fatal(err)
		}
		id, err := p.addBytes(t.Context(), data, params)
		if err != nil {
			t.Fatal(err)
		}
		return id.String(), data
	}
	small := api.AddParams{Chunker: "size-1000"}
	small.NoPin, small.Local = true, true
	add(4<<20, small) // garbage that makes up most of the table
	alone, content := add(1<<20, api.AddParams{PinOptions: api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1, UserAllocations: []peer.ID{p.id}}})
	everywhere, _ := add(1<<20, api.AddParams{PinOptions: api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}})
	c.pinnedOn(p, via, alone)
	c.pinnedOn(p, via, everywhere)
	if _, err := p.stop(time.Minute); err != nil {
		t.Fatal(err)
	}
	flipBit(t, filepath.Join(p.dir, "ipfs"), ".sst")
	p.startReady()
	c.waitHealthy()

	told := func(want bool) {
		t.Helper()
		eventually(t, time.Minute, fmt.Sprintf("another peer says that garbage stays: %t", want), func(ctx context.Context) error {
			alerts, err := via.rest.Alerts(ctx)
			if is := strings.Contains(fmt.Sprint(alerts), "block database is unreadable"); err == nil && is != want {
				err = fmt.Errorf("it tells %+v", alerts)
			}
			return err
		})
	}
	if out, _, err := via.ctl(time.Minute, "ipfs", "gc"); err == nil {
		t.Errorf("the garbage was collected: %s", out)
	}
	told(true)

	via.mustCtl(2*time.Minute, "peers", "drain", "--wait", p.id.String())
	if _, err := p.stop(time.Minute); err != nil {
		t.Fatal(err)
	}
	folders, err := filepath.Glob(filepath.Join(p.dir, "ipfs", "pebbleds*"))
	if err != nil || len(folders) == 0 {
		t.Fatalf("the repository has %v, %v", folders, err)
	}
	for _, folder := range folders {
		if err := os.RemoveAll(folder); err != nil {
			t.Fatal(err)
		}
	}
	p.startReady()
	via.mustCtl(time.Minute, "peers", "drain", "--cancel", p.id.String())
	c.pinnedOn(p, via, everywhere)
	via.mustCtl(time.Minute, "ipfs", "gc")
	told(false)
	eventually(t, time.Minute, "what one peer had is there", func(ctx context.Context) (err error) {
		for _, holder := range c.peers { // one of them is the holder; each reads locally
			got, failed := holder.cat(ctx, alone)
			if failed == nil && bytes.Equal(got, content) {
				return nil
			}
			err = errors.Join(err, failed, fmt.Errorf("%s has %d bytes of %d", holder.name, len(got), len(content)))
		}
		return err
	})
	c.noPanic()
}
