package trash

import (
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// suffix makes a name that api.ValidateNamespace refuses, so no request can act in it. It is stored.
const suffix = "/trash"

// byRetirement stands for the principal in the entry of a version that a sync has retired under a quota. It is stored.
const byRetirement = "(retired)"

// Of returns the name of the hidden namespace that holds the trash of namespace.
func Of(namespace string) string { return namespace + suffix }

// Is reports whether name is a result of Of. A stored pin has such a Namespace if all claims on it are in a trash.
func Is(name string) bool { return strings.HasSuffix(name, suffix) }

// Owner undoes Of. It returns any other name unchanged.
func Owner(name string) string { return strings.TrimSuffix(name, suffix) }

// Retention returns how long the trash of a namespace keeps a pin, or 0 if it is off.
func Retention(namespace api.Namespace) time.Duration {
	return time.Duration(min(namespace.Trash.RetentionSeconds, api.MaxTrashSeconds)) * time.Second
}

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

// Retire is Hide for a version that a newer one has replaced. Its entry may be evicted to keep within a quota.
func Retire(claim api.Claim, at, until time.Time) api.Claim {
	return Hide(claim, at, until, byRetirement)
}

// IsRetired reports whether a claim is a result of Retire.
func IsRetired(claim api.Claim) bool { return claim.Trashed != nil && claim.Trashed.By == byRetirement }

// Original undoes Hide. It returns a claim that is not in a trash unchanged.
func Original(entry api.Claim) api.Claim {
	if was := entry.Trashed; was != nil {
		entry.Namespace, entry.Created, entry.Options.ExpireAt, entry.Trashed = Owner(entry.Namespace), was.Created, was.ExpireAt, nil
	}
	return entry
}

// Describe returns a result of Hide as users see it.
func Describe(entry api.Claim) api.TrashEntry {
	claim, by := Original(entry), entry.Trashed.By
	if IsRetired(entry) {
		by = ""
	}
	return api.TrashEntry{Cid: claim.ID.Cid, Key: claim.ID.Key, Options: claim.Options, Created: claim.Created, Bytes: claim.Bytes,
		Trashed: entry.Created, TrashedBy: by, Until: entry.Options.ExpireAt, Pending: entry.Pending}
}

// Keeps reports whether claim keeps all that entry does, for at least as long.
func Keeps(claim, entry api.Claim) bool {
	own := claim.Options.ExpireAt
	return claim.Options.Mode.Covers(entry.Options.Mode) && (own.IsZero() || !own.Before(entry.Options.ExpireAt))
}

// Merge returns the entry that keeps the content of two entries with the same ID: the deeper one, until the later
// of their times, as of the later unpin. At equal depth it is the one that lasts longer, or else next.
func Merge(old, next api.Claim) api.Claim {
	kept, other := next, old
	sameDepth := old.Options.Mode.MaxDepth() == next.Options.Mode.MaxDepth()
	if old.Options.Mode.Covers(next.Options.Mode) && !Keeps(next, old) {
		kept, other = old, next
	}
	was := *kept.Trashed
	if until := other.Options.ExpireAt; until.After(kept.Options.ExpireAt) {
		kept.Options.ExpireAt = until
		if !was.ExpireAt.IsZero() && was.ExpireAt.Before(until) { // or else a restore would remove the content
			was.ExpireAt = until
		}
	}
	if other.Created.After(kept.Created) {
		kept.Created, was.By = other.Created, other.Trashed.By
	}
	if IsRetired(old) != IsRetired(next) { // what was unpinned is never evicted
		if was.By = old.Trashed.By; IsRetired(old) {
			was.By = next.Trashed.By
		}
	}
	if kept.Pending { // what was complete stays charged, so that the holders keep it under any limit
		kept.Bytes = max(kept.Bytes, other.Bytes)
		if sameDepth && !other.Pending && other.Bytes > 0 {
			kept.Pending, kept.Limit = false, 0
		}
	}
	kept.Trashed = &was
	return kept
}
