package dist

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// keyAttempts is how often a request is sent to reach a peer with the site's key. Behind a load
	// balancer, each goes to another peer.
	keyAttempts = 24
	// maxPointings limits how often an update points the name to one root.
	maxPointings = 8
)

// askKeyHolder repeats a request until a peer with the site's key answers, or fails with not_found.
func (u *update) askKeyHolder(request func() (api.Name, error)) (name api.Name, err error) {
	for range keyAttempts {
		if name, err = request(); err == nil && u.name != "" && name.Name != u.name {
			err = api.Errorf(api.CodeNotFound, "the peer's key %q belongs to another name, %s", name.Key, name.Name)
		}
		if !errors.Is(err, api.ErrNotFound) {
			break
		}
	}
	return name, err
}

// readName returns the name of the site's key, or the zero value if the cluster does not own it and no
// peer shows it to the caller.
func (u *update) readName(ctx context.Context) (api.Name, error) {
	if u.options.IPNSKey == "" {
		return api.Name{}, nil
	}
	if name, err := u.readOwnedName(ctx); err != nil || u.owned {
		return name, err
	}
	name, err := u.askKeyHolder(func() (api.Name, error) { return u.Cluster.Name(ctx, u.options.IPNSKey) })
	if errors.Is(err, api.ErrNotFound) || api.CodeOf(err) == api.CodeForbidden && u.name == "" {
		return api.Name{}, nil
	}
	return name, explainNameError(err)
}

// claimName records the key's name in the catalog, and creates the key of a site that has no name yet.
// It refuses to move a site to another name, where its users would not find the new releases.
func (u *update) claimName(ctx context.Context, name api.Name, c *catalog) (_ api.Name, err error) {
	key := u.options.IPNSKey
	if key == "" {
		return name, nil
	}
	if c.Name != "" && c.Name != name.Name && !u.options.NewName {
		u.name = c.Name
		if name, err = u.readName(ctx); err != nil { // a concurrent publisher may just have created the key
			return name, err
		}
		if name.Path = ""; c.Name != name.Name {
			return name, fmt.Errorf("the site is published as %s, but this peer does not have that key as %q; "+
				"use --host with the peer that has it, 'cluster-ctl name import' with a copy of it, or --new-name if the key is lost", c.Name, key)
		}
	}
	if name.Name == "" {
		name, err = u.createName(ctx)
		name.Path = "" // a target that was read after the pins may be newer than the head
	}
	c.Name, u.name = name.Name, name.Name
	return name, explainNameError(err)
}

// pointName updates the name, unless its target has changed since it was read.
func (u *update) pointName(ctx context.Context, name api.Name, root api.Cid) error {
	if root != u.pointed {
		u.pointed, u.pointings = root, 0
	}
	if u.pointings++; u.pointings > maxPointings {
		return fmt.Errorf("the new root %s is pinned, but %s still points to %q, so the older roots stay pinned; "+
			"check that no other node publishes with its key, and run the command again", root, name.Name, name.Path)
	}
	point := u.pointNodeName
	if u.owned {
		point = u.pointOwnedName
	}
	if err := point(ctx, name, root); err != nil && !errors.Is(err, api.ErrConflict) {
		return fmt.Errorf("the new root %s is pinned, but %s may still point to the old one; run the command again: %w", root, name.Name, err)
	}
	return nil
}

func (u *update) pointNodeName(ctx context.Context, name api.Name, root api.Cid) error {
	_, err := u.askKeyHolder(func() (api.Name, error) {
		updated, err := u.Cluster.PublishName(ctx, name.Key, api.NameUpdate{Cid: root, Previous: name.Path, Name: name.Name})
		if api.CodeOf(err) == api.CodeUnsupported { // an older peer cannot check the name
			return u.Cluster.PublishName(ctx, name.Key, api.NameUpdate{Cid: root, Previous: name.Path})
		}
		return updated, err
	})
	return err
}

func explainNameError(err error) error {
	switch api.CodeOf(err) {
	case api.CodeForbidden:
		// The peer's own message recommends a token that a namespace cannot have.
		return api.Errorf(api.CodeForbidden, "forbidden: an IPNS name needs the scope name, or the scope node if its key is in a peer's "+
			"IPFS node; ask an administrator for the scope name and to move such a key, or use --no-ipns to change the site without its name")
	case api.CodeNotFound, api.CodeUnsupported:
		return fmt.Errorf("%w; upgrade the peer, or publish with --no-ipns", err)
	}
	return err
}
