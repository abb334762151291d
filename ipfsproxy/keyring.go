package ipfsproxy

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

// Names holds the IPNS names that the cluster owns. Its methods act in the namespace of the caller in
// the context, and accept an IPNS name in place of a label.
type Names interface {
	// Enabled catches up with the leader, if there is one, and reports whether the cluster can own names.
	Enabled(ctx context.Context) bool
	List(ctx context.Context) ([]api.OwnedName, error)
	Create(ctx context.Context, label string) (api.OwnedName, error)
	Import(ctx context.Context, request api.NameImport) (api.OwnedName, error)
	Publish(ctx context.Context, request api.NamePublish) (api.OwnedName, error)
	Rename(ctx context.Context, label, to string) (api.OwnedName, error)
	Remove(ctx context.Context, label string) error
	PrivateKey(ctx context.Context, label string) (crypto.PrivKey, error)
}

const (
	selfKey    = "self"   // the label of the node's identity
	maxKeyList = 64 << 20 // bytes in the node's list of keys
)

// ipnsKey is a key of the node or of the cluster.
type ipnsKey struct {
	label string
	id    peer.ID
	owned *api.OwnedName // nil for a key of the node
}

// keyring has the keys that the caller of one request may use.
type keyring struct {
	*proxy
	caller api.Caller
	keys   []ipnsKey // the node's come first, so a new owned name never takes over their labels
}

// load reads the owned names of the caller's namespace and, if withNode is set, the node's keys. A key that
// both have is published by the cluster, and removed from the node first.
func (k *keyring) load(ctx context.Context, withNode bool) error {
	names, err := k.deps.Names.List(ctx)
	if err != nil {
		return err
	}
	var owned []ipnsKey
	for _, name := range names {
		if name.Manager == "" {
			owned = append(owned, ipnsKey{name.Label, decodeKeyID(name.Name), &name})
		}
	}
	if withNode {
		local, err := k.nodeKeys(ctx)
		if err != nil {
			return fmt.Errorf("list the keys of the IPFS node: %w", err)
		}
		for _, key := range local.Keys {
			k.keys = append(k.keys, ipnsKey{label: key.Name, id: decodeKeyID(key.ID)})
		}
	}
	k.keys = append(k.keys, owned...)
	return nil
}

func (k *keyring) nodeKeys(ctx context.Context) (list keyListOutput, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, kuborpc.Root+"/key/list", nil)
	if err != nil {
		return list, err
	}
	rec := record(k.deps.Node, r, maxKeyList)
	if err = rec.err(); err == nil {
		err = json.Unmarshal(rec.body.Bytes(), &list)
	}
	return list, err
}

// decodeKeyID returns the ID in an IPNS name, or "" if text is none.
func decodeKeyID(text string) peer.ID {
	id, _ := peer.Decode(strings.TrimPrefix(text, "/ipns/"))
	return id
}

func (k *keyring) byLabel(label string) (ipnsKey, bool) {
	if i := slices.IndexFunc(k.keys, func(key ipnsKey) bool { return key.label == label }); i >= 0 {
		return k.keys[i], true
	}
	return ipnsKey{}, false
}

// ownedByID returns the cluster's key with an ID.
func (k *keyring) ownedByID(id peer.ID) (ipnsKey, bool) {
	if i := slices.IndexFunc(k.keys, func(key ipnsKey) bool { return key.id == id && key.owned != nil }); i >= 0 {
		return k.keys[i], true
	}
	return ipnsKey{}, false
}

// owned returns the cluster's key that a label or an ID selects.
func (k *keyring) owned(text string) (ipnsKey, bool) {
	if key, found := k.byLabel(text); found {
		return k.ownedByID(key.id)
	}
	return k.ownedByID(decodeKeyID(text))
}

// selected returns the cluster's key that the option key names. The error starts with Kubo's text.
func (k *keyring) selected(c *call) (ipnsKey, error) {
	key, found := k.owned(c.text("key"))
	if !found {
		return key, api.Errorf(api.CodeNotFound, "no key by the given name was found; use --key with one that 'ipfs key ls' shows, or create one with 'ipfs key gen'")
	}
	return key, nil
}
