package ipnssync

import (
	"context"
	"errors"

	"github.com/libp2p/go-libp2p/core/routing"
)

// ErrNoOutsideNode means that a record was sent to members only.
var ErrNoOutsideNode = errors.New("no DHT node outside the cluster answered; check the node's connections and ipfs.bootstrap")

// Distribute is like Put, but fails unless the DHT sends the record to a node outside the cluster. The DHT
// itself reports success for any number of nodes, and Kubo hides its errors.
func (n *Names) Distribute(ctx context.Context, key string, record []byte) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ctx, events := routing.RegisterForQueryEvents(ctx)
	sent := make(chan bool, 1)
	go func() {
		outside := false
		for event := range events { // closed when ctx ends
			outside = outside || event.Type == routing.Value && !n.cluster.Has(event.ID)
		}
		sent <- outside
	}()
	err := n.Put(ctx, key, record)
	if cancel(); !<-sent && err == nil {
		return ErrNoOutsideNode
	}
	return err
}
