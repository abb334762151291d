//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// added records uploads so that they can be read back.
type added struct {
	mu      sync.Mutex
	content map[api.Cid][]byte
}

func (a *added) add(ctx context.Context, p *testPeer, random *rand.Rand) error {
	content := make([]byte, 1+random.IntN(sized(600<<10, 2<<20)))
	for i := range content {
		content[i] = byte(random.Uint32())
	}
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = 1, 1+random.IntN(2)
	root, err := p.addBytes(ctx, content, params)
	if err == nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.content[root] = content
	}
	return err
}

// A peer is drained while clients add files, restarted midway, then destroyed and removed. All
// content is still readable from the others (INV-DRAIN).
func TestDrain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, nil)
	c.drainWhileAdding(sized(20, 80))
	c.noPanic()
}

// drainWhileAdding adds some files, then runs TestDrain's scenario on the last of four peers.
func (c *testCluster) drainWhileAdding(files int) {
	t := c.t
	t.Helper()
	uploaded := &added{content: map[api.Cid][]byte{}}
	random := rand.New(rand.NewPCG(1, 1))
	for n := range files {
		if err := uploaded.add(t.Context(), c.peers[n%4], random); err != nil {
			t.Fatal(err)
		}
	}
	drained, others := c.peers[3], c.peers[:3]
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	for k, p := range others {
		writing.Go(func() {
			random := rand.New(rand.NewPCG(2, uint64(k)))
			for n := 1; ctx.Err() == nil; n++ {
				if err := uploaded.add(ctx, p, random); err != nil && ctx.Err() == nil {
					t.Logf("add through %s: %v", p.name, err) // it may coincide with the restart
				}
				pause(ctx, time.Duration(n*sized(200, 0))*time.Millisecond) // grows, or a slow drain would leave hundreds of files to check
			}
		})
	}
	begun := time.Now()
	others[0].mustCtl(time.Minute, "peers", "drain", drained.id.String())
	drained.kill()
	drained.startReady()
	out := others[1].mustCtl(3*time.Minute, "--enc", "json", "peers", "drain", "--wait", drained.id.String())
	var drain api.Drain
	if err := json.Unmarshal([]byte(out), &drain); err != nil || !drain.Done || drain.PinsLeft != 0 {
		t.Errorf("%v in %s", err, out)
	}
	t.Logf("drained in %s", time.Since(begun).Round(time.Millisecond))
	stop()
	writing.Wait()
	drained.kill()
	others[2].mustCtl(time.Minute, "peers", "rm", drained.id.String())
	c.peers = others
	t.Logf("%d files", len(uploaded.content))
	for root, content := range uploaded.content {
		// A busy peer may be suspected of failure. Content added meanwhile gets its second holder from
		// repair, which can take two minutes.
		eventually(t, 3*time.Minute, "the holders of "+root.String(), func(ctx context.Context) error {
			pin, err := others[0].rest.Allocation(ctx, root)
			if pin.AllocatedTo(drained.id) {
				t.Fatalf("INV-DRAIN: %s is on %v", root, pin.Allocations)
			}
			if err == nil && len(pin.Allocations) != pin.ReplicationFactorMax {
				err = fmt.Errorf("it is on %v", pin.Allocations)
			}
			return err
		})
		eventually(t, time.Minute, "every byte of "+root.String(), func(ctx context.Context) error {
			got, err := others[random.IntN(3)].cat(ctx, root.String())
			if err == nil && !bytes.Equal(got, content) {
				err = fmt.Errorf("%d bytes of %d", len(got), len(content))
			}
			return err
		})
	}
}
