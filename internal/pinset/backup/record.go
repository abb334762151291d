package backup

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Record is one item of a dump: a namespace, a token, a replicated record, or else a pin.
type Record struct {
	Namespace *Namespace       `json:",omitempty"`
	Token     *api.StoredToken `json:",omitempty"`
	Stored    *state.Record    `json:",omitempty"`
	Pin       api.Pin          `json:",omitzero"`
	// Claims are claim records on the pin's CID, oldest first. A plain pin has none. If there are any,
	// only the CID, allocations and Sharding of Pin count. Entries of a trash are in their stored form; see package trash.
	Claims []api.Claim `json:",omitempty"`
}

// IsPin reports whether the record is a pin, which may be a shard.
func (r *Record) IsPin() bool { return r.Namespace == nil && r.Token == nil && r.Stored == nil }

// Namespace is a namespace with its past usage.
type Namespace struct {
	api.Namespace
	Days []api.DailyUsage `json:",omitempty"`
}

// newNamespace pairs a namespace with its daily usage. It leaves out the days without usage, so
// that the export of an empty namespace does not change daily.
func newNamespace(namespace api.Namespace, days []api.DailyUsage) *Namespace {
	return &Namespace{namespace, slices.DeleteFunc(slices.Clone(days), func(day api.DailyUsage) bool { return day.ByteHours == 0 })}
}

// Tenants holds namespaces, API tokens and replicated records. It has the default namespace only for its trash.
type Tenants struct {
	Namespaces []Namespace
	Tokens     []api.StoredToken
	Records    []state.Record `json:",omitempty"`
}

// Add adds a record's namespace, token or replicated record.
func (t *Tenants) Add(record Record) {
	if record.Namespace != nil {
		t.Namespaces = append(t.Namespaces, *record.Namespace)
	}
	if record.Token != nil {
		t.Tokens = append(t.Tokens, *record.Token)
	}
	if record.Stored != nil {
		t.Records = append(t.Records, *record.Stored)
	}
}

// Each calls write with the namespaces, then the tokens, then the records.
func (t *Tenants) Each(write func(Record) error) error {
	for i := range t.Namespaces {
		if err := write(Record{Namespace: &t.Namespaces[i]}); err != nil {
			return err
		}
	}
	for i := range t.Tokens {
		if err := write(Record{Token: &t.Tokens[i]}); err != nil {
			return err
		}
	}
	for i := range t.Records {
		if err := dumpRecord(t.Records[i], write); err != nil {
			return err
		}
	}
	return nil
}

// Snapshotter is a pinset that can list its content as of one log index.
type Snapshotter interface {
	DumpAll(ctx context.Context, now time.Time, to state.Dumper) error
}

// Dump calls begin with a log index, and each with the namespaces, tokens, records and pins as of that index,
// in this order. Upload URLs are left out: restoring one would let it be used twice.
func Dump(ctx context.Context, from Snapshotter, now time.Time, begin func(index uint64) error, each func(Record) error) error {
	to := tenantDumper(each)
	to.Begin = begin
	to.Pin = func(pin api.Pin, claims []api.Claim) error {
		return errors.Join(ctx.Err(), each(Record{Pin: pin, Claims: claims}))
	}
	return from.DumpAll(ctx, now, to)
}

// DumpTenants returns the namespaces, tokens and records that Dump would list.
func DumpTenants(ctx context.Context, from Snapshotter, now time.Time) (out Tenants, err error) {
	err = from.DumpAll(ctx, now, tenantDumper(func(record Record) error { out.Add(record); return nil }))
	return out, err
}

func tenantDumper(each func(Record) error) state.Dumper {
	return state.Dumper{
		Namespace: func(namespace api.Namespace, days []api.DailyUsage) error {
			return each(Record{Namespace: newNamespace(namespace, days)})
		},
		Token: func(token api.StoredToken) error {
			if token.Upload != nil {
				return nil
			}
			return each(Record{Token: &token})
		},
		Record: func(record state.Record) error { return dumpRecord(record, each) },
	}
}

// NamespaceSource is a pinset from which one namespace can be read.
type NamespaceSource interface {
	Snapshotter
	Applied() uint64
	Namespace(name string) (api.Namespace, bool)
	DailyUsage(namespace string, from, now time.Time) ([]api.DailyUsage, error)
	APITokens(namespace string) iter.Seq2[api.StoredToken, error]
	NewestClaims(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Claim, error]
	Records(kind, namespace string) iter.Seq2[state.Record, error]
	Get(cid.Cid) (api.Pin, bool, error)
}

// DumpNamespace is like Dump for one namespace, without shards. Its claims are a snapshot taken at or after the
// index that begin receives. For the default namespace only the trash, pins and records are listed, because its API
// tokens may grant access to the entire cluster.
func DumpNamespace(ctx context.Context, from NamespaceSource, name string, now time.Time,
	begin func(index uint64) error, each func(Record) error) error {
	if name == api.DefaultNamespace {
		ownRecord := func(record state.Record) error {
			if record.Namespace != name {
				return nil
			}
			return dumpRecord(record, each)
		}
		ownTrash := func(namespace api.Namespace, _ []api.DailyUsage) error {
			if namespace.Name != name {
				return nil
			}
			return each(Record{Namespace: &Namespace{Namespace: namespace}})
		}
		return from.DumpAll(ctx, now, state.Dumper{Begin: begin, Namespace: ownTrash, Record: ownRecord, Pin: func(pin api.Pin, claims []api.Claim) error {
			own := slices.DeleteFunc(slices.Clone(claims), func(claim api.Claim) bool { return trash.Owner(claim.Namespace) != name })
			if len(claims) > 0 && len(own) == 0 || pin.IsShard() {
				return ctx.Err()
			}
			return errors.Join(ctx.Err(), each(Record{Pin: pin, Claims: own}))
		}})
	}
	index := from.Applied()
	tenant, err := readTenant(from, name, now)
	if err != nil {
		return err
	}
	if err := begin(index); err != nil {
		return err
	}
	if err := tenant.Each(each); err != nil {
		return err
	}
	if err := dumpClaims(ctx, from, name, each); err != nil {
		return err
	}
	return dumpClaims(ctx, from, trash.Of(name), each)
}

func dumpClaims(ctx context.Context, from NamespaceSource, name string, each func(Record) error) error {
	for claim, err := range from.NewestClaims(ctx, api.PinFilter{Namespace: name}) {
		if err != nil {
			return err
		}
		pin, _, err := from.Get(claim.ID.Cid.Cid) // if it is gone by now, the claim has no allocations
		if err != nil {
			return err
		}
		if err := each(Record{Pin: api.Pin{Cid: claim.ID.Cid, Allocations: pin.Allocations, Sharding: pin.Sharding}, Claims: []api.Claim{claim}}); err != nil {
			return err
		}
	}
	return nil
}

// readTenant reads one namespace with its tokens and records.
func readTenant(from NamespaceSource, name string, now time.Time) (out Tenants, err error) {
	namespace, exists := from.Namespace(name)
	if !exists {
		return out, api.Errorf(api.CodeNotFound, "there is no namespace %q; 'cluster-ctl namespace ls' lists them", name)
	}
	days, err := from.DailyUsage(name, time.Time{}, now)
	if err != nil {
		return out, err
	}
	out.Namespaces = []Namespace{*newNamespace(namespace, days)}
	for token, err := range from.APITokens(name) {
		if err != nil {
			return out, err
		}
		if token.Upload == nil {
			out.Tokens = append(out.Tokens, token)
		}
	}
	for record, err := range from.Records("", name) {
		if err != nil {
			return out, err
		}
		out.Records = append(out.Records, record)
	}
	return out, nil
}

// splitClaims separates the claims of the default namespace from the others.
func splitClaims(claims []api.Claim) (own, others []api.Claim) {
	for _, claim := range claims {
		if claim.Namespace == api.DefaultNamespace {
			own = append(own, claim)
		} else {
			others = append(others, claim)
		}
	}
	return own, others
}
