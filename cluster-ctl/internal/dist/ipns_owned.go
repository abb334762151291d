package dist

import (
	"cmp"
	"context"
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
)

// OwnedNames manages the IPNS names that the cluster owns. *client.Client implements it. OwnedName must
// be a consistent read.
type OwnedNames interface {
	OwnedName(ctx context.Context, label string) (api.OwnedName, error)
	CreateOwnedName(ctx context.Context, label string) (api.OwnedName, error)
	PublishOwnedName(ctx context.Context, request api.NamePublish) (api.OwnedName, error)
}

func (s Site) label() string { return "dist-" + s.Name }

// readOwnedName returns the site's name if the cluster owns it, and otherwise the zero value. Once the
// IPNS name is known, its label does not matter.
func (u *update) readOwnedName(ctx context.Context) (api.Name, error) {
	if u.Names == nil {
		return api.Name{}, nil
	}
	name, err := u.Names.OwnedName(ctx, cmp.Or(string(u.name), u.label()))
	if u.owned = err == nil; errors.Is(err, api.ErrNotFound) || api.CodeOf(err) == api.CodeUnsupported {
		return api.Name{}, nil
	}
	return api.Name{Key: name.Label, Name: api.Path(name.Name), Path: name.Path}, err
}

// createName creates the key of a site in the cluster, or in the node if the caller may create only that.
func (u *update) createName(ctx context.Context) (api.Name, error) {
	if u.Names != nil {
		_, err := u.Names.CreateOwnedName(ctx, u.label())
		if code := api.CodeOf(err); err == nil || code == api.CodeConflict { // a concurrent publisher may have been first
			return u.readOwnedName(ctx)
		} else if code != api.CodeForbidden && code != api.CodeUnsupported {
			return api.Name{}, err
		}
	}
	return u.Cluster.PublishName(ctx, u.options.IPNSKey, api.NameUpdate{})
}

// pointOwnedName updates a name of the cluster. The site pins its roots itself, for Options.KeepOld.
func (u *update) pointOwnedName(ctx context.Context, name api.Name, root api.Cid) error {
	_, err := u.Names.PublishOwnedName(ctx, api.NamePublish{Label: string(name.Name), Previous: cmp.Or(name.Path, api.NoPath),
		NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + root.String()), NoPin: true}})
	return err
}
