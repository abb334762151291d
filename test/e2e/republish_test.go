//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Content survives when a new pin or an MFS tree on one peer links to it, and its own pin on
// another peer is removed and garbage collected right away (INV-LINKED).
func TestRepublish(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, map[string]string{"CLUSTER_REPLICATION_MIN": "1", "CLUSTER_REPLICATION_MAX": "1"})
	source := c.peers[0]
	slow := c.join("slow", map[string]string{"CLUSTER_REPLICATION_MIN": "1", "CLUSTER_REPLICATION_MAX": "1", "CLUSTER_PINS_BYTES_PER_SECOND": "1MiB"})
	slow.waitReady(startTime)
	c.waitHealthy()
	succeed := func(target, upload string) string {
		t.Helper()
		answer := slow.proxied(target, upload)
		if !strings.Contains(answer, "200 OK") || strings.Contains(answer, `X-Stream-Error: ["`) {
			t.Fatalf("%s: %s", target, answer)
		}
		return answer
	}
	link := func(old api.Cid, pin bool) string {
		answer := succeed(fmt.Sprintf("dag/put?pin=%t", pin), fmt.Sprintf(`{"site":{"/":%q}}`, old))
		return regexp.MustCompile(`bafy\w+`).FindString(answer)
	}
	methods := []struct {
		name      string
		republish func(old api.Cid)
	}{
		{"files cp", func(old api.Cid) { succeed("files/cp?arg=/ipfs/"+old.String()+"&arg=/site", "") }},
		{"dag put --pin", func(old api.Cid) { link(old, true) }},
		{"POST /pins", func(old api.Cid) {
			slow.mustCtl(time.Minute, "pin", "add", "--no-status", "--allocs", slow.id.String(), link(old, false))
		}},
	}
	contents, olds := make([][]byte, len(methods)), make([]api.Cid, len(methods))
	for i := range methods {
		contents[i] = make([]byte, 2<<20)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(contents[i]) // never fails
		params := api.NewAddParams()
		params.Chunker, params.UserAllocations = "size-4096", []peer.ID{source.id} // a DAG of three levels
		var err error
		if olds[i], err = source.addBytes(t.Context(), contents[i], params); err != nil {
			t.Fatal(err)
		}
		waitStatus(t, source, olds[i], api.StatusPinned)
	}
	source.mustCtl(time.Minute, "ipfs", "gc", "--local") // waits until the adds' leases have ended
	for i, method := range methods {
		method.republish(olds[i])
		succeed("pin/rm?arg="+olds[i].String(), "")
		if out, told, err := source.ctl(time.Minute, "ipfs", "gc", "--local"); err != nil && !strings.Contains(out+told, "may still need unpinned blocks") {
			t.Fatalf("%s: %v\n%s%s", method.name, err, out, told)
		}
		eventually(t, 30*time.Second, "INV-LINKED: the content is complete after "+method.name, func(ctx context.Context) error {
			got, err := slow.cat(ctx, olds[i].String())
			if err == nil && !bytes.Equal(got, contents[i]) {
				err = fmt.Errorf("%d other bytes", len(got))
			}
			return err
		})
	}
	eventually(t, time.Minute, "the old copies are removed", func(ctx context.Context) error {
		if _, err := source.rest.RepoGC(ctx, true); err != nil {
			return err
		}
		left, err := source.localRefs(ctx)
		if err == nil && len(left) > 50 { // of 1,500; a few stay by chance
			err = fmt.Errorf("%d blocks are left", len(left))
		}
		return err
	})
}
