package denyrules

import (
	"context"
	"errors"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/cidform"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// offlineKind marks a namespace whose sites are offline. The mark counts only during a suspension, so the one
// command that resumes a namespace also brings its sites back.
var offlineKind = records.Kind[struct{}]{Name: managed.SitesOfflineKind, Limit: 1}

const offlineName = "all"

// Sites says whose sites the operator has taken offline. Like Checker, it follows the pinset at once. If that
// cannot be read, a site counts as offline.
type Sites struct {
	pinset  *state.Pinset
	marks   *presenceCache
	removed *removedSites
}

// NewSites returns the Sites of a pinset.
func NewSites(pinset *state.Pinset) Sites { return Sites{pinset, &presenceCache{}, &removedSites{}} }

// InUse reports whether any site may be offline.
func (s Sites) InUse() bool {
	return s.marks.has(s.pinset, offlineKind.Name, api.AllNamespaces) || s.removed.exist(s.pinset)
}

// Offline reports whether the sites of a namespace are offline.
func (s Sites) Offline(name string) bool {
	namespace, _ := s.pinset.Namespace(name)
	return s.Describe(namespace).Suspension.SitesOffline
}

// Describe fills in api.Suspension.SitesOffline.
func (s Sites) Describe(namespace api.Namespace) api.Namespace {
	if namespace.Suspended() {
		mark, err := s.mark(namespace.Name)
		namespace.Suspension.SitesOffline = mark.Revision != 0 || err != nil
	}
	return namespace
}

func (s Sites) mark(namespace string) (state.Record, error) {
	return s.pinset.Record(state.RecordKey{Kind: offlineKind.Name, Namespace: namespace, Name: offlineName})
}

// ContentOffline reports whether some of roots are pinned, and only by namespaces whose sites are offline,
// or were when those were removed.
// Another namespace's trash does not count. A follow takes nothing offline, because the site's owner may have
// pinned a directory above it.
func (s Sites) ContentOffline(roots ...api.Cid) (offline bool) {
	var forms []cid.Cid
	for _, root := range roots {
		if other, exists := cidform.Other(root.Cid); exists {
			forms = append(forms, other)
		}
		forms, offline = append(forms, root.Cid), offline || s.removed.has(s.pinset, root.Hash())
	}
	for _, form := range forms {
		switch pin, exists, err := s.pinset.Get(form); {
		case err != nil:
			return true
		case !exists:
			continue
		case !trash.Is(pin.Namespace) && !s.Offline(pin.Namespace): // the usual case needs no claims
			return false
		}
		claims, err := s.pinset.ClaimsOn(form)
		if err != nil {
			return true
		}
		for _, claim := range claims {
			if s.Offline(trash.Owner(claim.Namespace)) {
				offline = offline || !strings.HasPrefix(trash.Original(claim).ID.Key, managed.FollowKind)
			} else if claim.Trashed == nil {
				return false
			}
		}
	}
	return offline
}

// TakeOffline marks a suspended namespace.
func (s Sites) TakeOffline(ctx context.Context, table records.Table, namespace string) error {
	return offlineKind.In(table).Audited("sites_offline").Set(ctx, namespace, offlineName, struct{}{})
}

// Forget removes the mark of a namespace that is not suspended, so that it does not apply to a later suspension.
func (s Sites) Forget(ctx context.Context, table records.Table, name string) error {
	mark, err := s.mark(name)
	if namespace, _ := s.pinset.Namespace(name); err != nil || mark.Revision == 0 || namespace.Suspended() {
		return err
	}
	err = offlineKind.In(table).Audited("sites_online").
		RemoveEntry(ctx, records.Entry[struct{}]{Namespace: name, Name: offlineName, Revision: mark.Revision})
	if errors.Is(err, api.ErrConflict) { // a concurrent request has removed or renewed it
		return nil
	}
	return err
}
