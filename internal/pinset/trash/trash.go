package trash

import (
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// suffix makes a name that api.ValidateNamespace refuses, so no request can act in it. It is stored.
const suffix = "/trash"

// Of returns the name of the hidden namespace that holds the trash of namespace.
func Of(namespace string) string { return namespace + suffix }

// Is reports whether name is a result of Of. A stored pin has such a Namespace if all claims on it are in a trash.
func Is(name string) bool { return strings.HasSuffix(name, suffix) }

// Owner undoes Of. It returns any other name unchanged.
func Owner(name string) string { return strings.TrimSuffix(name, suffix) }

// Hide returns the entry of the trash for a claim that is unpinned at a time. It expires at until, or with
// the claim if that is earlier. by is the principal that unpins it.
func Hide(claim api.Claim, at, until time.Time, by string) api.Claim {
	claim.Trashed = &api.Trashed{Created: claim.Created, ExpireAt: claim.Options.ExpireAt, By: by}
	claim.Namespace, claim.Created = Of(claim.Namespace), at
	if own := claim.Options.ExpireAt; own.IsZero() || until.Before(own) {
		claim.Options.ExpireAt = until
	}
	return claim
}

// Original undoes Hide. It returns a claim that is not in a trash unchanged.
func Original(entry api.Claim) api.Claim {
	if was := entry.Trashed; was != nil {
		entry.Namespace, entry.Created, entry.Options.ExpireAt, entry.Trashed = Owner(entry.Namespace), was.Created, was.ExpireAt, nil
	}
	return entry
}

// Describe returns a result of Hide as users see it.
func Describe(entry api.Claim) api.TrashEntry {
	claim := Original(entry)
	return api.TrashEntry{Cid: claim.ID.Cid, Key: claim.ID.Key, Options: claim.Options, Created: claim.Created, Bytes: claim.Bytes,
		Trashed: entry.Created, TrashedBy: entry.Trashed.By, Until: entry.Options.ExpireAt}
}

// Keeps reports whether claim, which is not in a trash, keeps all that entry does, for at least as long.
func Keeps(claim, entry api.Claim) bool {
	own := claim.Options.ExpireAt
	return claim.Options.Mode.Covers(entry.Options.Mode) && (own.IsZero() || !own.Before(entry.Options.ExpireAt))
}
