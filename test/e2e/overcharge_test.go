//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The previous release charges a repeated raw block for every link, and a direct pin for the entire DAG.
func TestReleaseOverchargesAreCorrected(t *testing.T) {
	t.Parallel()
	const size, chunk = 3 << 20, 256 << 10
	p := newPeerOf(t, claimsRelease, workDir(t), "peer")
	p.startReady()
	params := api.NewAddParams()
	params.CidVersion, params.RawLeaves = 1, true
	root, err := p.addBytes(t.Context(), make([]byte, size), params)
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
		awaitCharge(namespace, size/2, 2*size)
	}
	if _, err := p.stop(startTime); err != nil { // after a kill, the peer may fetch and so measure the pin again
		t.Fatal(err)
	}
	p.program = ""
	p.startReady()
	awaitCharge("b", chunk, chunk+1000)
	awaitRootOnly(t, p, "a", root)
}
