//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// All three peers restart at new addresses. It is enough to give one peer the others' addresses
// once: the cluster then stores them.
func TestAllAddressesChange(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	stop := func() {
		for _, p := range c.peers {
			if _, err := p.stop(startTime); err != nil {
				t.Errorf("%s stopped with %v", p.name, err)
			}
		}
	}
	start := func() {
		for _, p := range c.peers {
			p.start() // not startReady: a lone peer waits for the others
		}
		for _, p := range c.peers {
			p.waitReady(startTime)
		}
		c.waitHealthy()
	}
	stop()
	var all []string
	for _, p := range c.peers {
		p.ports.cluster = freePort(t)
		p.env["CLUSTER_CLUSTER_LISTEN"] = loopback(p.ports.cluster)
		all = append(all, loopback(p.ports.cluster))
	}
	told := c.peers[1]
	told.env["CLUSTER_JOIN"] = strings.Join(all, ",")
	start()
	if _, err := c.peers[0].rest.Pin(t.Context(), rawCid(t, 1, 1), api.PinOptions{}); err != nil {
		t.Errorf("a write after all: %v", err)
	}
	for i, p := range c.peers { // each peer announces its address periodically
		eventually(t, startTime, p.name+" has stored the new addresses", func(ctx context.Context) error {
			id, err := p.rest.ID(ctx)
			if err != nil {
				return err
			}
			for j, addr := range all { // the list leaves out the peer itself
				if stored := fmt.Sprint(id.ClusterPeersAddresses); j != i && !strings.Contains(stored, addr+"/") {
					return fmt.Errorf("%s is not in %s", addr, stored)
				}
			}
			return nil
		})
	}
	stop()
	delete(told.env, "CLUSTER_JOIN")
	start()
}
