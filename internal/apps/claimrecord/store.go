package claimrecord

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// MetaKind is the metadata key that marks the pin of a record. Its value is the record's kind.
const MetaKind = "holdfast-record"

// The other metadata keys of a record.
const (
	metaName  = "holdfast-record-name"
	metaValue = "holdfast-record-value"
)

// MaxValue is the size limit of a record's value in bytes. It leaves room for the other metadata.
const MaxValue = api.MaxMetadataBytes - 512

// Cluster changes pins for the caller in the context.
type Cluster interface {
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
}

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	HasClaims() bool
	Get(cid.Cid) (api.Pin, bool, error)
	ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error)
	NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error]
}

// Record is a named value in a namespace.
type Record struct {
	Namespace, Name string
	Value           string // UTF-8 text, such as JSON
	// Revision is set by Get. It also changes when the record's pin gets other holders.
	Revision uint64
}

// Store holds the records of one kind. The kind is also the key of their claims. Users cannot choose
// the key of a claim, so they cannot forge a record.
type Store struct {
	Kind    string // lowercase letters
	Cluster Cluster
	Pinset  Pinset
}

// Cid returns the CID that a record is stored under. Its content is inline, so nothing is fetched.
func (s Store) Cid(namespace, name string) api.Cid {
	sum := sha256.Sum256([]byte(namespace + "\x00" + name))
	inline, _ := multihash.Encode(fmt.Appendf(nil, "%s:%x", s.Kind, sum[:12]), multihash.IDENTITY) // Encode never fails
	return api.Cid{Cid: cid.NewCidV1(cid.Raw, inline)}
}

func (s Store) record(claim api.Claim) (Record, bool) {
	meta := claim.Options.Metadata
	record := Record{Namespace: claim.Namespace, Name: meta[metaName], Value: meta[metaValue]}
	return record, claim.ID.Key == s.Kind && claim.ID.Cid == s.Cid(record.Namespace, record.Name)
}

// Get returns a record, and whether it exists.
func (s Store) Get(namespace, name string) (Record, bool, error) {
	c := s.Cid(namespace, name).Cid
	pin, _, err := s.Pinset.Get(c) // before the claims, so that the revision is not newer than they are
	if err != nil {
		return Record{}, false, err
	}
	claims, err := s.Pinset.ClaimsOf(namespace, c)
	for _, claim := range claims {
		if record, ok := s.record(claim); ok {
			record.Revision = pin.Revision
			return record, true, nil
		}
	}
	return Record{}, false, err
}

// List returns the records of a namespace, without their revisions.
func (s Store) List(ctx context.Context, namespace string) (records []Record, err error) {
	if !s.Pinset.HasClaims() {
		return nil, nil
	}
	for claim, err := range s.Pinset.NewestClaims(ctx, api.PinFilter{Namespace: namespace, Meta: map[string]string{MetaKind: s.Kind}}) {
		if err != nil {
			return nil, err
		}
		if record, ok := s.record(claim); ok {
			records = append(records, record)
		}
	}
	return records, nil
}

// in returns ctx with its caller acting in a namespace.
func in(ctx context.Context, namespace string) context.Context {
	caller := api.CallerOf(ctx)
	caller.Namespace = namespace
	return api.WithCaller(ctx, caller)
}

// Put stores a record for the caller in ctx. It counts as one pin of the namespace, and has the
// replication and placement of like, which the cluster checks as for any pin of that caller. If the
// record has a Revision that is out of date, the error has code conflict.
func (s Store) Put(ctx context.Context, record Record, like api.PinOptions) error {
	c := s.Cid(record.Namespace, record.Name)
	options := api.PinOptions{
		Name: s.Kind + " " + record.Name, Mode: api.ModeRecursive, Protect: true,
		ReplicationFactorMin: like.ReplicationFactorMin, ReplicationFactorMax: like.ReplicationFactorMax,
		Require: like.Require, Avoid: like.Avoid, SpreadBy: like.SpreadBy,
		Metadata: map[string]string{MetaKind: s.Kind, metaName: record.Name, metaValue: record.Value},
	}
	if err := options.Validate(); err != nil {
		return err
	}
	_, err := s.Cluster.Pin(in(ctx, record.Namespace),
		api.PinRequest{Cid: c, Claim: s.Kind, Options: options, Revision: record.Revision, Size: uint64(c.Prefix().MhLength)})
	return err
}

// Remove removes a record that Get returned. Errors: conflict, if its revision is out of date; not_found.
func (s Store) Remove(ctx context.Context, record Record) error {
	_, err := s.Cluster.Unpin(in(ctx, record.Namespace),
		api.UnpinRequest{Cid: s.Cid(record.Namespace, record.Name), Claim: &s.Kind, Force: true, Revision: record.Revision})
	return err
}
