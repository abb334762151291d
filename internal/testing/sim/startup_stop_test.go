package sim

import "testing"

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
