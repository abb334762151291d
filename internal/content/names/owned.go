package names

import (
	"cmp"
	"context"
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Owned holds the names that the cluster owns, in the namespace of the caller in the context.
type Owned interface {
	// Enabled catches up with the leader, if there is one, and reports whether the cluster can own names.
	Enabled(ctx context.Context) bool
	Get(ctx context.Context, label string) (api.OwnedName, error)
	Create(ctx context.Context, label string) (api.OwnedName, error)
	Import(ctx context.Context, request api.NameImport) (api.OwnedName, error)
	Publish(ctx context.Context, request api.NamePublish) (api.OwnedName, error)
}

// Combined serves a key of the node, or else the owned name with that label. A client whose key has moved
// to the cluster thus keeps its name, and does not create another.
type Combined struct {
	Node  *Service
	Owned Owned
}

// find returns the name of a key, and whether the cluster owns it.
func (c Combined) find(ctx context.Context, key string) (_ api.Name, isOwned bool, _ error) {
	local, localErr := c.Node.Name(ctx, key)
	if localErr != nil && !errors.Is(localErr, api.ErrNotFound) || api.ValidateNameLabel(key) != nil || !c.Owned.Enabled(ctx) {
		return local, false, localErr
	}
	owned, err := c.Owned.Get(ctx, cmp.Or(string(local.Name), key))
	switch {
	case errors.Is(err, api.ErrNotFound):
		return local, false, localErr
	case err == nil && !caller.Of(ctx).May(api.ScopeName):
		return api.Name{}, true, api.Errorf(api.CodeForbidden, "forbidden: the cluster owns the key %q; use a token that also has the scope name", key)
	}
	return api.Name{Key: key, Name: api.Path(owned.Name), Path: owned.Path}, true, err
}

// Name is like Service.Name.
func (c Combined) Name(ctx context.Context, key string) (api.Name, error) {
	name, _, err := c.find(ctx, key)
	return name, err
}

// mayOwn reports whether the caller could use a key if the cluster owned it.
func (c Combined) mayOwn(ctx context.Context, key string) bool {
	return caller.Of(ctx).May(api.ScopeName) && api.ValidateNameLabel(key) == nil && c.Owned.Enabled(ctx)
}

// PublishName is like Service.PublishName. It creates a missing key in the cluster, or else in the node.
func (c Combined) PublishName(ctx context.Context, key string, update api.NameUpdate) (api.Name, error) {
	name, isOwned, err := c.find(ctx, key)
	if errors.Is(err, api.ErrNotFound) && update.Previous == "" && update.Name == "" && c.mayOwn(ctx, key) {
		if _, err = c.Owned.Create(ctx, key); err != nil && !errors.Is(err, api.ErrConflict) { // another request may have been first
			return api.Name{}, err
		}
		if name, isOwned, err = c.find(ctx, key); err != nil {
			return api.Name{}, err
		}
	}
	switch {
	case err != nil && !errors.Is(err, api.ErrNotFound):
		return api.Name{}, err
	case !isOwned:
		return c.Node.PublishName(ctx, key, update)
	case update.Name != "" && update.Name != name.Name:
		return api.Name{}, api.Errorf(api.CodeNotFound, "the key %q of the cluster has the name %s, which differs from the parameter name", key, name.Name)
	case !update.Cid.Defined():
		return name, nil
	}
	current, err := c.Owned.Get(ctx, string(name.Name))
	if err != nil {
		return api.Name{}, err
	}
	published, err := c.Owned.Publish(ctx, api.NamePublish{Label: string(name.Name), Previous: cmp.Or(update.Previous, api.NoPath),
		NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + update.Cid.String()), NoPin: !current.Pinned || current.Path == ""}})
	name.Path = published.Path
	return name, err
}
