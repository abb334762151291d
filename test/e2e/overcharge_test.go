//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The previous release charges a repeated raw block for every link, and a direct pin for the entire DAG.
func TestReleaseOverchargesAreCorrected(t *testing.T) {
	t.Parallel()
	const distinct = 100 << 10
	part := make([]byte, distinct)
	_, _ = rand.NewChaCha8([32]byte{}).Read(part) // never fails
	p := newPeerOf(t, claimsRelease, workDir(t), "peer")
	p.startReady()
	params := api.NewAddParams()
	params.CidVersion, params.RawLeaves, params.Chunker = 1, true, "size-1024"
	root, err := p.addBytes(t.Context(), bytes.Repeat(part, 20), params)
	if err != nil {
		t.Fatal(err)
	}
	awaitCharge := func(namespace string, least, most uint64) {
		eventually(t, startTime, "the charge of "+namespace, func(ctx context.Context) error {
			own, err := p.rest.Namespace(ctx, namespace)
			if err == nil && (own.Usage.Bytes < least || own.Usage.Bytes > most) {
				return fmt.Errorf("%d bytes, want %d to %d", own.Usage.Bytes, least, most)
			}
			return err
		})
	}
	for namespace, mode := range map[string]api.PinMode{"a": api.ModeDirect, "b": api.ModeRecursive} {
		p.mustCtl(time.Minute, "namespace", "create", namespace)
		if _, err := p.rest.In(namespace).Pin(t.Context(), root, api.PinOptions{Mode: mode}); err != nil {
			t.Fatal(err)
		}
		awaitCharge(namespace, 10*distinct, 30*distinct)
	}
	if _, err := p.stop(startTime); err != nil { // after a kill, the peer may fetch and so measure the pin again
		t.Fatal(err)
	}
	p.program = ""
	p.startReady()
	awaitCharge("b", distinct, 2*distinct)
	awaitRootOnly(t, p, "a", root)
}
