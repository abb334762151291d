package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
)

// NameKeys returns the names of the node's IPNS keys, sorted. The node's own key, "self", is
// among them only if a name was published with it.
func (u userPins) NameKeys(ctx context.Context) ([]string, error) {
	o, ctx, done, err := u.node.begin(ctx, "list the IPNS keys")
	if err != nil {
		return nil, err
	}
	defer done()
	names, err := o.core.Repo.Keystore().List()
	if err != nil {
		return nil, fmt.Errorf("list the IPNS keys: %w", err)
	}
	published, err := o.core.Repo.Datastore().Has(ctx, namesys.IpnsDsKey(ipns.NameFromPeer(o.core.Identity)))
	if err != nil {
		return nil, fmt.Errorf("look up the node's IPNS record: %w", withCause(ctx, err))
	}
	if published {
		names = append(names, "self")
	}
	slices.Sort(names)
	return names, nil
}
