package importer

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pinset is the pinset that an import changes.
type Pinset interface {
	// Dump calls begin with a log index, and each with every record as of that index, or with those of one
	// namespace if that is not empty. Plain pins have their revision. notes are caveats for the user.
	// A dump of all namespaces has one record for each CID, sorted by its bytes.
	Dump(ctx context.Context, namespace string, begin func(index uint64) error, each func(backup.Record) error) (notes []string, err error)
	// Tenants returns the namespaces and tokens.
	Tenants(ctx context.Context) (TenantsResult, error)
	// ImportTenants stores exported namespaces and API tokens. A token's namespace must exist before the call.
	ImportTenants(ctx context.Context, records *Lines) (ImportResult, error)
	// Import stores exported pins, claims and records. Identical ones are left unchanged.
	Import(ctx context.Context, pins *Lines) (ImportResult, error)
	// Remove removes the dumped pins and claims that have not been pinned again since, and records.
	Remove(ctx context.Context, pins *Lines) (ImportResult, error)
}

// ImportResult counts the records that an import or removal changed or left unchanged, and lists
// those that failed.
type ImportResult struct {
	Changed   uint64          `json:"changed"`
	Unchanged uint64          `json:"unchanged"`
	Failed    []ImportFailure `json:"failed,omitempty"`
}

// ImportFailure names a pin, or one namespace's claim on a CID, that could not be imported or removed.
type ImportFailure struct {
	Cid       api.Cid    `json:"cid"`
	Namespace string     `json:"namespace,omitempty"` // empty unless the record is a claim
	Key       string     `json:"key,omitempty"`
	Error     *api.Error `json:"error"`
}

// TenantsResult holds a cluster's namespaces and API tokens, and what an import of them must know.
type TenantsResult struct {
	backup.Tenants
	Supported      bool      // the cluster's command version allows namespaces, tokens and claims
	CommandVersion uint32    // 0 from a peer of a release without records
	NeverRan       bool      // the peer has never been started, so it has not revoked any token
	Members        []peer.ID `json:",omitempty"` // empty from a peer of a release without erasure coding
	Draining       int       `json:",omitempty"` // how many of them take no new shards

	// Peers of earlier releases send none of the following.

	Secrets []state.Record `json:",omitempty"` // the names, without their keys, and the webhooks, as records without a value
	History *History       `json:",omitempty"`
	// NamesOnStandby says that restored names do not override the records of the original cluster.
	NamesOnStandby bool `json:",omitempty"`
	// Closure is empty, and not nil, for an open cluster.
	Closure managed.Closure `json:",omitzero"`
}

// FailureOf returns an ImportFailure that names the pin or claim of a record. Its Error is not set.
func FailureOf(record backup.Record) ImportFailure {
	if len(record.Claims) == 0 {
		return ImportFailure{Cid: record.Pin.Cid}
	}
	return ImportFailure{Cid: record.Pin.Cid, Namespace: record.Claims[0].Namespace, Key: record.Claims[0].ID.Key}
}
