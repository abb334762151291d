package dist

import (
	"context"
	"fmt"
	"slices"
)

// checkSigner refuses a key that has signed none of the releases of a signed site, unless newKey is set.
// Users who have the site's public key could not verify what that key signs.
func (u *update) checkSigner(ctx context.Context, before catalog) error {
	if u.key == nil {
		return nil
	}
	var other entry
	var otherKey string
	for _, e := range slices.Backward(before.Entries) {
		if e.Removed || !e.Signed {
			continue
		}
		m, err := readJSON[manifest](ctx, u.Cluster, e.root.String()+"/"+e.path()+"/"+manifestFile)
		switch {
		case err != nil && !u.newKey:
			return fmt.Errorf("cannot read the key of the release %s: %w; --new-key publishes without comparing the keys", e.path(), err)
		case err != nil:
		case m.PublicKey == u.key.public().String():
			return nil
		case otherKey == "":
			other, otherKey = e, m.PublicKey
		}
	}
	switch {
	case otherKey == "":
	case !u.newKey:
		return fmt.Errorf("the site is signed with another key (%s %s with %.60q), so its users could not verify this release; "+
			"give that key's --secret-key, or change the key with --new-key", other.Product, other.Version, otherKey)
	default:
		u.warnf("users need the new public key for this release, and the old one for earlier releases")
		u.key = nil // warn only once
	}
	return nil
}
