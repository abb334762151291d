package tenancy

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// isOperator reports whether the caller is an administrator who names no particular namespace.
func isOperator(ctx context.Context) bool {
	in := caller.Of(ctx).In()
	return isAdmin(ctx) && (in == api.DefaultNamespace || in == api.AllNamespaces)
}

// inspectScope returns the namespace in which to look up the state of one CID. For an operator,
// that is api.AllNamespaces if the default namespace lacks the CID, because alerts name the CIDs of
// all namespaces. It is "", the stored pins, for a shard or if an alert names a pin that is only in a trash.
func (s *Service) inspectScope(ctx context.Context, c api.Cid) (string, error) {
	namespace, err := s.readScope(ctx)
	if err == nil && s.inspectsShard(ctx, c) {
		return "", nil
	}
	if err != nil || !isOperator(ctx) || !s.pinset.HasClaims() {
		return namespace, err
	}
	if _, err = s.cluster.AllocationIn(ctx, namespace, c); !errors.Is(err, api.ErrNotFound) {
		return namespace, err
	}
	pin, _, err := s.pinset.Get(c.Cid)
	if trash.Is(pin.Namespace) && s.alertNames(c) {
		return "", err
	}
	return api.AllNamespaces, err
}

func (s *Service) alertNames(c api.Cid) bool {
	return slices.ContainsFunc(s.cluster.Alerts(), func(alert api.Alert) bool { return alert.Cids.Contains(c) })
}

// statusScope is like inspectScope, but widens the lookup to all namespaces only for a CID that an
// alert names. Clients wait for the status unpinned after an unpin, which must not depend on other
// namespaces.
func (s *Service) statusScope(ctx context.Context, c api.Cid) (string, error) {
	namespace, err := s.inspectScope(ctx, c)
	if err != nil || namespace != api.AllNamespaces {
		return namespace, err
	}
	if s.alertNames(c) {
		return namespace, nil
	}
	return s.readScope(ctx)
}

// Status returns the status of one of the caller's pins. Any other CID is reported as unpinned.
func (s *Service) Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error) {
	namespace, err := s.statusScope(ctx, c)
	if err != nil {
		return api.GlobalPinInfo{}, err
	}
	info, err := s.cluster.StatusIn(ctx, namespace, c, local)
	if err == nil && !local {
		info, err = s.failIfDenied(info)
	}
	if err != nil {
		return info, err
	}
	return s.withOthers(ctx, namespace, info)
}

// StatusAll yields the statuses of the caller's pins that q selects.
func (s *Service) StatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	var err error
	if len(q.Cids) == 1 && q.Pins.SelectsAll() {
		q.Pins.Namespace, err = s.statusScope(ctx, q.Cids[0])
	} else {
		q.Pins, err = s.confine(ctx, q.Pins)
	}
	if err != nil {
		return failed[api.GlobalPinInfo](err)
	}
	all := s.cluster.StatusAll(ctx, q)
	if len(q.Cids) == 0 && q.Pins.Namespace != api.AllNamespaces {
		return all
	}
	return func(yield func(api.GlobalPinInfo, error) bool) {
		for info, err := range all {
			if err == nil && len(q.Cids) > 0 && q.Filter == api.StatusUndefined && !q.Local && !q.Holdings {
				info, err = s.failIfDenied(info)
			}
			if err == nil {
				info, err = s.withOthers(ctx, q.Pins.Namespace, info)
			}
			if !yield(info, err) || err != nil {
				return
			}
		}
	}
}

// Recover retries one of the caller's pins.
func (s *Service) Recover(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error) {
	namespace, err := s.inspectScope(ctx, c)
	if err != nil {
		return api.GlobalPinInfo{}, err
	}
	info, err := s.cluster.RecoverIn(ctx, namespace, c, local)
	if err != nil {
		return info, err
	}
	return s.withOthers(ctx, namespace, info)
}

// RecoverAll retries the caller's failed pins or, for an operator, those of all namespaces.
func (s *Service) RecoverAll(ctx context.Context, local bool) iter.Seq2[api.GlobalPinInfo, error] {
	if isOperator(ctx) {
		return s.cluster.RecoverAll(ctx, local)
	}
	return func(yield func(api.GlobalPinInfo, error) bool) {
		for info, err := range s.StatusAll(ctx, api.StatusQuery{Filter: api.StatusPinError | api.StatusUnexpectedlyUnpinned, Local: local}) {
			if err == nil {
				info, err = s.Recover(ctx, info.Cid, local)
			}
			if !yield(info, err) || err != nil {
				return
			}
		}
	}
}
