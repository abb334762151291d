package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ExportNameKey returns a private key of the node's keystore, with the target, TTL and sequence of its
// newest record, even if that has expired. The error code is not_found if there is no such key.
func (n *Node) ExportNameKey(ctx context.Context, key string) (api.NameImport, error) {
	o, ctx, done, err := n.ops.begin(ctx, "read an IPNS key")
	if err != nil {
		return api.NameImport{}, err
	}
	defer done()
	private, err := o.core.Repo.Keystore().Get(key)
	if errors.Is(err, keystore.ErrNoSuchKey) {
		return api.NameImport{}, api.Errorf(api.CodeNotFound, "the peer's IPFS node has no key %q; "+
			"try another peer, or see in 'cluster-ctl name ls' whether it has moved already", key)
	}
	if err != nil {
		return api.NameImport{}, fmt.Errorf("read the IPNS key %q: %w", key, err)
	}
	return o.names.Export(ctx, private)
}

// NodeKeys returns the first limit of NameKeys, with their IPNS names.
func (n *Node) NodeKeys(ctx context.Context, limit int) (keys []api.NodeKey, _ error) {
	labels, err := n.NameKeys(ctx)
	if err != nil || len(labels) == 0 {
		return nil, err
	}
	o, _, done, err := n.ops.begin(ctx, "read the IPNS keys")
	if err != nil {
		return nil, err
	}
	defer done()
	for _, label := range labels[:min(len(labels), limit)] {
		id := o.core.Identity
		if label != "self" {
			private, err := o.core.Repo.Keystore().Get(label)
			if errors.Is(err, keystore.ErrNoSuchKey) { // it was removed meanwhile
				continue
			} else if err == nil {
				id, err = peer.IDFromPrivateKey(private)
			}
			if err != nil {
				return nil, fmt.Errorf("read the IPNS key %q: %w", label, err)
			}
		}
		keys = append(keys, api.NodeKey{Label: label, Name: ipns.NameFromPeer(id).AsPath().String()})
	}
	return keys, nil
}

// RemoveNameKey deletes a key from the keystore if it still is the one that ExportNameKey returned.
// The node then stops renewing its record.
func (n *Node) RemoveNameKey(ctx context.Context, key string, private api.PrivateKey) error {
	exported, err := crypto.UnmarshalPrivateKey(private)
	if err != nil {
		return err
	}
	o, _, done, err := n.ops.begin(ctx, "remove an IPNS key")
	if err != nil {
		return err
	}
	defer done()
	switch stored, err := o.core.Repo.Keystore().Get(key); {
	case errors.Is(err, keystore.ErrNoSuchKey):
		return nil
	case err != nil || !stored.Equals(exported):
		return err
	}
	return o.core.Repo.Keystore().Delete(key)
}
