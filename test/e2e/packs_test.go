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

	"github.com/holdfast-ipfs/holdfast/api"
)

// TestLostPacks: a peer whose packs are deleted fails the proof that it collects itself, repairs
// its copy, and the damage is in the alert history. Packs that are truncated while it is stopped
// are repaired although nothing reads them.
func TestLostPacks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	other, p := c.peers[0], c.peers[1]
	data := make([]byte, 2<<20)
	if _, err := io.ReadFull(rand.NewChaCha8([32]byte{9}), data); err != nil {
		t.Fatal(err)
	}
	id, err := other.addBytes(t.Context(), data, api.AddParams{PinOptions: api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}})
	if err != nil {
		t.Fatal(err)
	}
	c.pinnedOn(p, other, id.String())
	pattern := filepath.Join(p.dir, "ipfs", "pebbleds-packs", "*.car")
	eachPack := func(change func(path string) error) {
		t.Helper()
		packs, err := filepath.Glob(pattern)
		if err != nil || len(packs) == 0 {
			t.Fatalf("the packs are %v, %v", packs, err)
		}
		for _, path := range packs {
			if err := change(path); err != nil {
				t.Fatal(err)
			}
		}
	}
	repaired := func() {
		t.Helper()
		eventually(t, time.Minute, "the blocks are fetched again", func(context.Context) error {
			if packs, err := filepath.Glob(pattern); err != nil || len(packs) == 0 {
				return fmt.Errorf("the packs are %v, %v", packs, err)
			}
			if size := p.packBytes(); size < int64(len(data)) {
				return fmt.Errorf("the packs have %d bytes", size)
			}
			return nil
		})
		c.pinnedOn(p, other, id.String())
	}
	stop := func(peer *testPeer) {
		t.Helper()
		if _, err := peer.stop(time.Minute); err != nil {
			t.Fatal(err)
		}
	}

	stop(p)
	eachPack(func(path string) error { return os.Truncate(path, 100<<10) })
	p.startReady()
	repaired()

	stop(p) // so that no pack is open for writing
	p.startReady()
	c.waitHealthy()
	c.pinnedOn(p, other, id.String())
	eachPack(os.Remove)
	report, _, _ := p.ctl(time.Minute, "proof", id.String())
	file := filepath.Join(c.base, "proof.json")
	if err := os.WriteFile(file, []byte(report), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, _, err := p.ctl(time.Minute, "proof", "verify", file); err == nil || strings.Count(text, "| had ") != 1 {
		t.Errorf("only one holder has the blocks, and the proof says %s, %v", text, err)
	}
	repaired()
	eventually(t, time.Minute, "the damage is in the history", func(ctx context.Context) error {
		history, err := other.rest.AlertHistory(ctx)
		if err == nil && !slices.ContainsFunc(history, func(r api.AlertRecord) bool { return r.Name == api.AlertDamage && r.Peer == p.id }) {
			err = fmt.Errorf("the history is %+v", history)
		}
		return err
	})
	stop(other)
	if got, err := p.cat(t.Context(), id.String()); err != nil || !bytes.Equal(got, data) {
		t.Errorf("the peer alone serves %d bytes, %v", len(got), err)
	}
}

// scrubNow runs a scrub to its end.
func (p *testPeer) scrubNow() {
	p.t.Helper()
	began := time.Now()
	p.mustCtl(time.Minute, "scrub", "start")
	eventually(p.t, time.Minute, "the scrub ends", func(ctx context.Context) error {
		all, err := p.rest.Scrub(ctx, api.ScrubRequest{})
		if err == nil && (all[0].Last == nil || all[0].Last.Ended.Before(began) || all[0].Last.PinsLost > 0) {
			return fmt.Errorf("%+v", all[0])
		}
		return err
	})
}
