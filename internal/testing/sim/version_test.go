package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// enabledVersions returns the enabled command version of each running peer.
func (c *Cluster) enabledVersions() []uint32 {
	var out []uint32
	for _, p := range c.Peers() {
		if p.up() {
			out = append(out, p.proc.Load().daemon.Pinset().Version())
		}
	}
	return out
}

// Peers of two releases work together. Newer commands are enabled when the last peer is upgraded,
// and an older release can then neither join nor start.
func TestRollingUpgrade(t *testing.T) {
	next := state.CommandVersion + 1
	simulate(t, three, func(c *Cluster) {
		w := &Workload{Clients: 3, Keys: 5, Each: 1000, Think: time.Second}
		w.Begin(c)
		for i, p := range c.Peers() {
			for _, version := range c.enabledVersions() {
				if version != state.CommandVersion {
					t.Errorf("%d of 3 peers are upgraded, and version %d is allowed", i, version)
				}
			}
			p.Stop()
			p.commandVersion = next
			c.Start(p)
			time.Sleep(30 * time.Second)
			c.Pin(c.Peers()[(i+1)%3], 100+i, api.PinOptions{})
		}
		c.until("the newer version", func() error {
			if got := c.enabledVersions(); fmt.Sprint(got) != fmt.Sprint([]uint32{next, next, next}) {
				return fmt.Errorf("it is %v", got)
			}
			return nil
		})
		w.End()

		old := c.addPeer()
		if err := c.admit(old); !errors.Is(err, api.ErrInvalid) || !strings.Contains(err.Error(), "install the release") {
			t.Errorf("an older program joins: %v", err)
		}
		old.removed = true

		p := c.Follower()
		p.Stop()
		p.commandVersion = state.CommandVersion
		c.must(p.start())
		proc := p.proc.Load()
		proc.mayExit.Store(true) // it is expected to exit
		<-proc.done
		if api.CodeOf(proc.err) != api.CodeInvalid {
			t.Errorf("an older program started: %v", proc.err)
		}
		p.proc.Store(nil)
		p.commandVersion = next
		c.Start(p)
	})
}
