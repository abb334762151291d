package sim

import (
	"testing"
	"time"
)

// Stop reports a violation of INV-ALIVE if the peer exits with an error.
func TestStopDuringStartup(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		p := c.Leader()
		for range 3 {
			p.Stop()
			if err := p.start(); err != nil {
				c.t.Fatal(err)
			}
		}
	})
}

// A peer that is stopped while it waits for a leader must not open its APIs on the way out.
func TestStoppedPeerDoesNotBecomeReady(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		p := c.Leader()
		for _, each := range c.voters() {
			each.Stop()
		}
		for range 10 {
			if err := p.start(); err != nil {
				c.t.Fatal(err)
			}
			proc := p.proc.Load()
			for began := time.Now(); proc.daemon.Readiness(c.t.Context()).Stage != "applying the Raft log to the pinset"; {
				if time.Sleep(10 * time.Millisecond); proc.ready() || time.Since(began) > 10*time.Minute {
					c.t.Fatal("the peer did not wait for a leader")
				}
			}
			p.Stop()
			select {
			case <-proc.daemon.Ready():
				c.t.Fatal("the stop made the peer ready")
			default:
			}
		}
	})
}
