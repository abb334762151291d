package versions

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// optionsKind holds the options of each name under its versionKey, because not every name is that of a record.
var optionsKind = records.Kind[api.SyncOptions]{Name: "sync", Limit: state.MaxRecords}

// Options outlive the versions of their name. At each multiple of pruneEvery records, up to maxPruned such ones go.
const (
	pruneEvery = 1000
	maxPruned  = 100
)

// IsOptions reports whether a record has the options of a sync, which are of no use without its versions.
func IsOptions(stored state.Record) bool { return stored.Kind == optionsKind.Name }

func (s Service) options(ctx context.Context, name string) (api.SyncOptions, error) {
	versions, _, err := s.claims(ctx, name)
	if err != nil {
		return api.SyncOptions{}, err
	}
	return s.optionsOf(ctx, name, versions)
}

func (s Service) optionsOf(ctx context.Context, name string, versions []api.Claim) (api.SyncOptions, error) {
	if s.Pinset.Version() < state.RecordsSince {
		return api.SyncOptions{}, api.Errorf(api.CodeUnsupported, "the options of a sync need command version %d; upgrade all peers and turn off cluster.hold_version", state.RecordsSince)
	}
	saved, err := optionsKind.In(s.Records).Get(caller.Of(ctx).In(), versionKey(name))
	if errors.Is(err, api.ErrNotFound) {
		return shownBy(name, versions), nil
	}
	saved.Value.Revision = saved.Revision
	return saved.Value, err
}

// shownBy returns what versions show of the options that they were made with.
func shownBy(name string, versions []api.Claim) api.SyncOptions {
	o := api.SyncOptions{Keep: 1, Pin: api.PinOptions{Name: name, Mode: api.ModeRecursive}}
	if len(versions) == 0 {
		return o
	}
	if countRetirable(versions) > 1 { // any higher number may have been given
		o.Keep = 0
	}
	newest, pin := versions[0], &o.Pin
	have := newest.Options
	pin.Origins, pin.Priority, pin.Protect, pin.SpreadBy, pin.Metadata = have.Origins, have.Priority, have.Protect, have.SpreadBy, maps.Clone(have.Metadata)
	maps.DeleteFunc(pin.Metadata, func(key, _ string) bool { return strings.HasPrefix(key, metaName) || key == managed.SyncHeldBackKey })
	pin.UserAllocations = have.UserAllocations
	if !newest.Inherited.Replication {
		pin.ReplicationFactorMin, pin.ReplicationFactorMax = have.ReplicationFactorMin, have.ReplicationFactorMax
	}
	if !newest.Inherited.Require {
		pin.Require = have.Require
	}
	if !newest.Inherited.Avoid {
		pin.Avoid = have.Avoid
	}
	if prefix := newest.ID.Cid.Prefix(); prefix.Version > 0 {
		o.Format = map[string]string{"cid-version": strconv.FormatUint(prefix.Version, 10)}
		if prefix.MhType != multihash.SHA2_256 {
			o.Format["hash"] = multihash.Codes[prefix.MhType]
		}
	}
	return o
}

// countRetirable counts the versions that only Keep has left pinned.
func countRetirable(versions []api.Claim) (n int) {
	for _, v := range versions {
		if !v.ReplacedBy.Defined() && !v.Options.Protect && v.Options.Metadata[managed.SyncHeldBackKey] == "" {
			n++
		}
	}
	return n
}

func (s Service) saveOptions(ctx context.Context, req ops.SyncOptionsRequest) error {
	next, err := req.Decode()
	if err != nil {
		return err
	}
	versions, _, err := s.claims(ctx, req.Name)
	if err != nil {
		return err
	}
	before, err := s.optionsOf(ctx, req.Name, versions)
	less := next.KeepsLess(before)
	if before.Revision == 0 {
		less = next.Keep > 0 && next.Keep < countRetirable(versions)
	}
	switch by := caller.Of(ctx); {
	case err != nil || before.Revision != 0 && sameOptions(before, next):
		return err
	case len(versions) == 0:
		return api.Errorf(api.CodeNotFound, "%q has no version; upload one first", req.Name)
	case less && !by.May(api.ScopeUnpin): // the next run that has the scope would act on them
		return api.Errorf(api.CodeForbidden, "these options keep fewer versions or copies of %q, which needs the scope unpin", req.Name)
	}
	entry := records.Entry[api.SyncOptions]{Namespace: caller.Of(ctx).In(), Name: versionKey(req.Name), Value: next, Revision: next.Revision}
	entry.Value.Revision = 0
	if err := optionsKind.In(s.Records).Put(ctx, entry); err != nil || before.Revision != 0 {
		return err
	}
	return s.prune(ctx)
}

func sameOptions(a, b api.SyncOptions) bool {
	a.Revision, b.Revision = 0, 0
	first, _ := json.Marshal(a) // both came from JSON
	second, _ := json.Marshal(b)
	return slices.Equal(first, second)
}

// prune removes the oldest options of names without versions, which would otherwise add up with each preview of a site.
func (s Service) prune(ctx context.Context) error {
	store, namespace := optionsKind.In(s.Records), caller.Of(ctx).In()
	if keys, err := store.Keys(ctx, namespace); err != nil || len(keys)%pruneEvery != 0 {
		return err
	}
	all, err := store.List(ctx, namespace)
	if err != nil {
		return err
	}
	used := map[string]bool{}
	for claim, err := range s.Pinset.NewestClaims(ctx, api.PinFilter{Namespace: namespace}) {
		if err != nil {
			return err
		}
		if managed.IsSyncVersion(claim) {
			used[claim.ID.Key] = true
		}
	}
	all = slices.DeleteFunc(all, func(e records.Entry[api.SyncOptions]) bool { return used[e.Name] })
	slices.SortFunc(all, func(a, b records.Entry[api.SyncOptions]) int { return cmp.Compare(a.Revision, b.Revision) })
	for _, entry := range all[:min(len(all), maxPruned)] {
		if err := store.RemoveEntry(ctx, entry); err != nil && !errors.Is(err, api.ErrConflict) {
			return err
		}
	}
	return nil
}
