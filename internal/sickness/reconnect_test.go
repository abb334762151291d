package sickness

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestNewConnectionEndsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for connected, want := range map[time.Duration][3]bool{
			-time.Minute: {Calls: true, Blocks: true, Routing: true},
			-time.Second: {Blocks: true, Routing: true}, // the call was sent on the old connection
			time.Second:  {Routing: true},
		} {
			var table Table
			table.UseConnections(func(peer.ID) time.Time { return time.Now().Add(connected) })
			for on, avoided := range want {
				if table.Failed("a", Channel(on)); table.Avoids("a", Channel(on)) != avoided {
					t.Errorf("connected %s after a failure on channel %d: want avoided=%t", connected, on, avoided)
				}
			}
		}
	})
}
