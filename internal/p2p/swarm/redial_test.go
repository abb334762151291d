package swarm

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/multiformats/go-multiaddr"
)

// A peer that resumes after a freeze first accepts all the dials that its kernel has queued.
func TestRedialsPassAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var config libp2p.Config
		options, err := swarmLimits(1024, nil)
		if err == nil {
			err = config.Apply(options...)
		}
		if err != nil {
			t.Fatal(err)
		}
		defer config.ConnManager.Close()
		defer config.ResourceManager.Close()
		admitted := func(dir network.Direction, attempts int) (n int) { // this only counts; it opens no socket
			for range attempts {
				if scope, err := config.ResourceManager.OpenConnection(dir, true, multiaddr.StringCast("/ip4/192.0.2.1/tcp/9096")); err == nil {
					scope.Done()
					n++
				}
			}
			return n
		}
		if n := admitted(network.DirInbound, 200); n > 16 {
			t.Errorf("a burst of %d connections was admitted", n)
		}
		for second := range 10 {
			time.Sleep(time.Second)
			if n := admitted(network.DirOutbound, 2) + admitted(network.DirInbound, 2); n != 4 {
				t.Fatalf("second %d: %d of 4 dials were admitted", second, n)
			}
		}
	})
}
