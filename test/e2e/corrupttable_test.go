//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A peer with a corrupt block database rebuilds it without an operator. With corrupt footers it loses
// nothing, not even content that only it has. After a bit flip that it finds while running, it fetches
// only the small blocks that it lost.
func TestUnreadableTable(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	via, p := c.peers[0], c.peers[1]
	random, content := rand.NewChaCha8([32]byte{8}), map[string][]byte{}
	add := func(size int, params api.AddParams) {
		t.Helper()
		data := make([]byte, size)
		if _, err := io.ReadFull(random, data); err != nil {
			t.Fatal(err)
		}
		id, err := p.addBytes(t.Context(), data, params)
		if err != nil {
			t.Fatal(err)
		}
		content[id.String()] = data
		c.pinnedOn(p, via, id.String())
	}
	everywhere := api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}
	add(8<<20, api.AddParams{PinOptions: everywhere})
	add(1<<20, api.AddParams{PinOptions: everywhere, Chunker: "size-1000"}) // most of the table
	add(1<<20, api.AddParams{PinOptions: api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1, UserAllocations: []peer.ID{p.id}}})
	p.proxied("files/mkdir?arg=/kept", "")
	repo := filepath.Join(p.dir, "ipfs")
	stop := func() {
		t.Helper()
		if _, err := p.stop(time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	stop()
	if err := os.WriteFile(filepath.Join(repo, "keystore", "key_mfrgg"), nodeKey(t), 0o400); err != nil {
		t.Fatal(err)
	}
	identity := nodeIdentity(t, repo)
	expectRebuilt := func(maxFetched float64) {
		t.Helper()
		c.waitHealthy()
		for id, data := range content {
			c.pinnedOn(p, via, id)
			if got, err := p.cat(t.Context(), id); err != nil || !bytes.Equal(got, data) {
				t.Errorf("%s has %d bytes of %d, %v", id, len(got), len(data), err)
			}
		}
		values, err := p.metrics(t.Context())
		if fetched, ok := values["holdfast_node_fetched_bytes_total"]; !ok || fetched > maxFetched {
			t.Errorf("the peer fetched %v bytes, %v", fetched, err)
		}
		if files := p.proxied("files/ls", ""); !strings.Contains(files, "kept") {
			t.Errorf("MFS has %s", files)
		}
		if nodeIdentity(t, repo) != identity {
			t.Error("the node's config or keys have changed")
		}
		aside := glob(t, repo, "pebbleds/damaged-*")[0]
		awaitAlert(t, via, aside, true)
		if out, _, err := p.ctl(time.Minute, "ipfs", "gc"); err == nil {
			t.Errorf("GC does not wait: %s", out)
		}
		if err := os.RemoveAll(aside); err != nil {
			t.Fatal(err)
		}
		awaitAlert(t, via, aside, false)
	}

	for _, table := range glob(t, repo, "pebbleds/*.sst") {
		data, err := os.ReadFile(table)
		if err == nil {
			clear(data[len(data)-50:])
			err = os.WriteFile(table, data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	p.startReady()
	expectRebuilt(0)

	stop()
	flipBit(t, repo, ".sst")
	p.start()
	eventually(t, time.Minute, "the peer finds the corruption", func(context.Context) error {
		if !p.running() {
			return nil
		}
		out, _, err := p.ctl(10*time.Second, "ipfs", "gc") // reads the table
		return fmt.Errorf("it still runs after GC: %s, %v", out, err)
	})
	if err := p.waitExit(time.Minute); err == nil || len(p.logLines("start the peer again")) == 0 {
		t.Fatalf("the peer ended with %v:\n%s", err, tail(p.logAt, 10))
	}
	p.startReady() // as a service manager does
	expectRebuilt(64 << 10)
	via.mustCtl(time.Minute, "ipfs", "gc")
	c.noPanic()
}

func glob(t *testing.T, dir, pattern string) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) == 0 {
		t.Fatalf("%s has no %s: %v", dir, pattern, err)
	}
	return found
}

func nodeKey(t *testing.T) []byte {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.NewChaCha8([32]byte{9}))
	if err != nil {
		t.Fatal(err)
	}
	data, err := crypto.MarshalPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// nodeIdentity returns the files of a repository that hold its ID and keys.
func nodeIdentity(t *testing.T, repo string) (all string) {
	t.Helper()
	for _, path := range append(glob(t, repo, "keystore/*"), filepath.Join(repo, "config")) {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		all += path + string(data)
	}
	return all
}

// awaitAlert waits until a damage alert that contains text is present or absent.
func awaitAlert(t *testing.T, via *testPeer, text string, want bool) {
	t.Helper()
	eventually(t, time.Minute, fmt.Sprintf("an alert names %s: %t", text, want), func(ctx context.Context) error {
		alerts, err := via.rest.Alerts(ctx)
		if err == nil && want != slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Name == api.AlertDamage && strings.Contains(a.Message, text) }) {
			err = fmt.Errorf("the alerts are %+v", alerts)
		}
		return err
	})
}
