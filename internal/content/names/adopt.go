package names

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Keystore gives access to the private keys of an embedded node.
type Keystore interface {
	ExportNameKey(ctx context.Context, key string) (api.NameImport, error)
	RemoveNameKey(ctx context.Context, key string, private api.PrivateKey) error
}

// Adopt moves a key from a node to the caller's namespace. The node keeps the key until the cluster has
// committed it, and after an interruption a second call finishes the move.
func Adopt(ctx context.Context, from Keystore, to Owned, request api.NameAdoption) (api.OwnedName, error) {
	key := cmp.Or(request.Key, request.Label)
	if key == "self" {
		return api.OwnedName{}, api.Errorf(api.CodeInvalid, "the key self identifies the IPFS node and cannot move; "+
			"create a name with 'cluster-ctl name create', and point self to it")
	}
	moved, err := from.ExportNameKey(ctx, key)
	if err != nil {
		return api.OwnedName{}, err
	}
	if moved.Label, moved.NoPin = request.Label, true; moved.Path != "" {
		moved.TTL = min(max(moved.TTL.Truncate(time.Second), time.Second), api.MaxNameLifetime)
		moved.Lifetime = max(api.DefaultNameLifetime, moved.TTL)
	}
	name, err := to.Import(ctx, moved)
	if err == nil && name.Sequence < moved.MinSequence { // the node has published since an earlier import
		name, err = to.Publish(ctx, api.NamePublish{Label: name.Name, NameTarget: moved.NameTarget, Sequence: moved.MinSequence + 1})
	}
	if err != nil {
		return name, err
	}
	if err := from.RemoveNameKey(ctx, key, moved.Key); err != nil {
		return name, fmt.Errorf("the cluster owns %s, but the node still has its key; run the command again: %w", name.Name, err)
	}
	return name, nil
}
