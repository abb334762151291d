package node

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// StoredNameRecord is like NameRecord, but asks no other node.
func (n *Node) StoredNameRecord(ctx context.Context, name string) ([]byte, error) {
	key, err := routingKey(name)
	if err != nil {
		return nil, err
	}
	o, ctx, done, err := n.ops.begin(ctx, "read the record of "+name)
	if err != nil {
		return nil, err
	}
	defer done()
	record, err := o.names.Stored(ctx, key)
	if err != nil {
		return nil, api.Errorf(api.CodeNotFound, "this node has no valid IPNS record of %s: %w", name, err)
	}
	return record, nil
}
