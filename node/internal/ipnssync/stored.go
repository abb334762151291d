package ipnssync

import "context"

// Stored returns the record of a routing key from this node's store, without asking other nodes.
func (n *Names) Stored(ctx context.Context, key string) ([]byte, error) {
	return n.members.records.GetValue(ctx, key)
}
