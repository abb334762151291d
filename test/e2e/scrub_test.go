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
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A scrub started through another peer finds a bit flip in an unread block, and the block is
// repaired. Every peer reports the scrub results and the usage, also after a restart.
func TestScrub(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	via, p := c.peers[0], c.peers[1]
	data := make([]byte, 6<<20)
	if _, err := io.ReadFull(rand.NewChaCha8([32]byte{7}), data); err != nil {
		t.Fatal(err)
	}
	id, err := via.addBytes(t.Context(), data, api.AddParams{PinOptions: api.PinOptions{Name: "noise", ReplicationFactorMin: -1, ReplicationFactorMax: -1}})
	if err != nil {
		t.Fatal(err)
	}
	c.pinnedOn(p, via, id.String())
	if _, err := p.stop(time.Minute); err != nil {
		t.Fatal(err)
	}
	flipBit(t, filepath.Join(p.dir, "ipfs"), ".blob", ".car")
	p.startReady()
	c.waitHealthy()

	via.mustCtl(time.Minute, "scrub", "start", "--peer", p.id.String())
	scrubbed := func(ctx context.Context) error {
		all, err := via.rest.Scrub(ctx, api.ScrubRequest{Peer: p.id})
		if err != nil {
			return err
		}
		if last := all[0].Last; last == nil || last.PinsLost != 1 || last.Read.Bytes == 0 {
			return fmt.Errorf("%+v", all[0])
		}
		return nil
	}
	eventually(t, time.Minute, "the scrub finds the damage", scrubbed)
	c.pinnedOn(p, via, id.String())
	if _, err := via.stop(time.Minute); err != nil { // so that reads come from the peer's own store
		t.Fatal(err)
	}
	if got, err := p.cat(t.Context(), id.String()); err != nil || !bytes.Equal(got, data) {
		t.Fatalf("after the scrub there are %d bytes, %v", len(got), err)
	}
	via.startReady()
	if _, err := p.stop(time.Minute); err != nil {
		t.Fatal(err)
	}
	p.startReady()
	eventually(t, time.Minute, "the result is known after a restart", scrubbed)
	if text := via.mustCtl(time.Minute, "scrub", "status"); strings.Count(text, "the last one ended") != 2 || !strings.Contains(text, "1 incomplete") {
		t.Errorf("it is told as %s", text)
	}

	proof := filepath.Join(c.base, "proof.json")
	if err := os.WriteFile(proof, []byte(via.mustCtl(time.Minute, "proof", id.String(), "--nonce", "nobody knew this")), 0o600); err != nil {
		t.Fatal(err)
	}
	if text := p.mustCtl(time.Minute, "proof", "verify", proof); strings.Count(text, "| had ") != 2 || !strings.Contains(text, p.id.String()) {
		t.Errorf("the holders have shown %s", text)
	}

	for _, filter := range []api.PinFilter{{}, {NamePrefix: "noi"}} {
		eventually(t, time.Minute, "both copies are counted", func(ctx context.Context) error {
			usage, err := p.rest.Usage(ctx, filter)
			if err != nil {
				return err
			}
			if one := usage.Content; one.Pins != 1 || one.Bytes < uint64(len(data)) || usage.Copies != one.Plus(one) || usage.PinsLeftOut != 0 {
				return fmt.Errorf("%+v", usage)
			}
			return nil
		})
	}
}
