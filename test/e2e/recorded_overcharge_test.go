//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// distinctBytes is the size of the part that an overcharged file repeats.
const distinctBytes = 100 << 10

// Release 0.3 charged a repeated raw block for every link, and a direct pin for the entire DAG.
func TestRecordedOverchargesAreCorrected(t *testing.T) {
	r := recording[api.Cid]{kind: "overcharge", releases: []string{release03}, peers: []string{"old"}, write: recordOvercharges}
	r.each(t, func(t *testing.T, _ string, c *testCluster, root api.Cid) {
		c.startUpgraded()
		c.peers[0].awaitCharge("b", distinctBytes, 2*distinctBytes)
		awaitRootOnly(t, c.peers[0], "a", root)
	})
}

func recordOvercharges(t *testing.T, c *testCluster) api.Cid {
	p, part, params := c.peers[0], make([]byte, distinctBytes), api.NewAddParams()
	_, _ = rand.NewChaCha8([32]byte{}).Read(part) // never fails
	params.CidVersion, params.RawLeaves, params.Chunker = 1, true, "size-1024"
	root, err := p.addBytes(t.Context(), bytes.Repeat(part, 20), params)
	if err != nil {
		t.Fatal(err)
	}
	for namespace, mode := range map[string]api.PinMode{"a": api.ModeDirect, "b": api.ModeRecursive} {
		p.onceSupported("namespace create " + namespace)
		if _, err := p.rest.In(namespace).Pin(t.Context(), root, api.PinOptions{Mode: mode}); err != nil {
			t.Fatal(err)
		}
		p.awaitCharge(namespace, 10*distinctBytes, 30*distinctBytes)
	}
	if _, err := p.stop(startTime); err != nil { // after a kill, the peer may fetch and so measure the pin again
		t.Fatal(err)
	}
	return root
}

func (p *testPeer) awaitCharge(namespace string, least, most uint64) {
	eventually(p.t, startTime, "the charge of "+namespace, func(ctx context.Context) error {
		own, err := p.rest.Namespace(ctx, namespace)
		if err == nil && (own.Usage.Bytes < least || own.Usage.Bytes > most) {
			return fmt.Errorf("%d bytes, want %d to %d", own.Usage.Bytes, least, most)
		}
		return err
	})
}
