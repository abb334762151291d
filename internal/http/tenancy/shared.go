package tenancy

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// The functions in this file tell administrators, and nobody else, which namespaces share a CID.

// otherNamespaces returns the sorted names of the namespaces besides own that pin c.
func (s *Service) otherNamespaces(ctx context.Context, own string, c api.Cid) ([]string, error) {
	own = cmp.Or(own, api.DefaultNamespace)
	if !isAdmin(ctx) || own == api.DefaultNamespace && !s.pinset.HasClaims() {
		return nil, nil
	}
	pin, exists, err := s.pinset.Get(c.Cid)
	if err != nil || !exists || layout.Of(pin).IsPart() {
		return nil, err
	}
	claims := []api.Claim{{Namespace: api.DefaultNamespace}}
	if pin.Claimed {
		claims, err = s.pinset.ClaimsOn(c.Cid)
	}
	var names []string
	for _, claim := range claims {
		if claim.Namespace != own && claim.Trashed == nil {
			names = append(names, claim.Namespace)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// withOthers sets OtherNamespaces in a status that was read in the namespace scope.
func (s *Service) withOthers(ctx context.Context, scope string, info api.GlobalPinInfo) (_ api.GlobalPinInfo, err error) {
	if scope == api.AllNamespaces {
		scope = info.Namespace
	}
	if info.Claimed || info.Created.IsZero() {
		info.OtherNamespaces, err = s.otherNamespaces(ctx, scope, info.Cid)
	}
	return info, err
}

// maxNamed is how many namespaces a message names.
const maxNamed = 5

// pinnedElsewhere says which namespaces besides the caller's pin c. It returns "" if none is known.
func (s *Service) pinnedElsewhere(ctx context.Context, c api.Cid) string {
	names, err := s.otherNamespaces(ctx, caller.Of(ctx).In(), c)
	if err != nil || len(names) == 0 {
		return ""
	}
	if more := len(names) - maxNamed; more > 0 {
		names = append(names[:maxNamed], fmt.Sprintf("and %d more", more))
	}
	return "other namespaces pin it: " + strings.Join(names, ", ")
}

// explainAbsence rewrites the error that c is not pinned, if other namespaces pin it.
func (s *Service) explainAbsence(ctx context.Context, c api.Cid, err *api.Error) *api.Error {
	if err != nil && err.Code == api.CodeNotFound && c.Defined() {
		if others := s.pinnedElsewhere(ctx, c); others != "" {
			return api.Errorf(err.Code, "%s (in the namespace %s; %s)", err.Message, caller.Of(ctx).In(), others)
		}
	}
	return err
}

// previewShared is the dry run of unpins for an administrator, which counts the pins of all namespaces.
func (s *Service) previewShared(ctx context.Context, namespace string, lines iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview] {
	return func(yield func(api.UnpinPreview) bool) {
		for preview := range s.cluster.PreviewUnpinsShared(ctx, namespace, lines) {
			if preview.Err = s.explainAbsence(ctx, preview.Cid, preview.Err); preview.Err == nil {
				preview.Err = api.AsError(s.addKeepers(ctx, namespace, &preview))
			}
			if !yield(preview) {
				return
			}
		}
	}
}

// addKeepers corrects a preview for the claims of other namespaces on its CID. A claim that a size limit may
// stop, there or on the pin that contains the content, leaves the outcome unknown. So does a containing pin in a trash.
func (s *Service) addKeepers(ctx context.Context, namespace string, p *api.UnpinPreview) error {
	mayStop := func(c api.Claim) bool { return c.Pending && (c.Limit > 0 || c.Options.MaxSize > 0) || c.Trashed != nil }
	if p.KeptBy != nil {
		claims, err := s.pinset.ClaimsOn(p.KeptBy.Cid)
		if err != nil {
			return err
		}
		if len(claims) > 0 && !slices.ContainsFunc(claims, func(c api.Claim) bool { return c.Options.Mode == api.ModeRecursive && !mayStop(c) }) {
			p.KeptBy, p.LastCopy, p.KeeperPending = nil, nil, true
		}
	}
	claims, err := s.pinset.ClaimsOn(p.Cid.Cid)
	if err != nil {
		return err
	}
	for _, claim := range claims {
		switch {
		case claim.Namespace == namespace || claim.Trashed != nil || !claim.Options.Mode.Covers(p.Pin.Mode):
		case !mayStop(claim):
			p.LastCopy, p.KeeperPending = new(false), false
		case p.LastCopy == nil || *p.LastCopy:
			p.LastCopy, p.KeeperPending = nil, true
		}
	}
	p.OtherNamespaces, err = s.otherNamespaces(ctx, namespace, p.Cid)
	return err
}
