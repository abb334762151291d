package state

import (
	"context"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/state/internal/audit"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// Check verifies the derived data (indexes, counters, the bounds of the change feed and request
// table, INV-CLAIM and INV-USAGE) and calls report for each inconsistency. It returns the number of pins checked. An error
// means that a read failed or ctx is done.
//
// Check scans a snapshot once, in memory proportional to the number of namespaces, without
// blocking writes. It looks up the claims of each claimed pin. Only an inconsistent index is compared key by key.
func (r *reader) Check(ctx context.Context, report func(problem string)) (checked uint64, err error) {
	g, err := r.databases.acquire()
	if err != nil {
		return 0, err
	}
	defer r.databases.release(g)
	snapshot := g.db.NewSnapshot()
	defer snapshot.Close()
	if checked, err = audit.Check(snapshot, r.databases.stopCheck(ctx), report); err != nil {
		err = fmt.Errorf("check pinset: %w", err)
	}
	return checked, err
}

// Hash returns a hex SHA-256 of the replicated state, prefixed with its format number, and the
// applied index that it is valid for. Peers at the same index have the same hash. Hash reads the
// entire database but does not block writes.
//
// It covers the cluster ID, the enabled command version, pins, members, tokens and recorded
// requests field by field, so it does not depend on their encoding. It omits derived data: indexes,
// counters, peer numbers and the change feed. Fields of later command versions are hashed only when
// set, so peers on different releases agree. Claims, namespaces, usage, API tokens, events and the audit
// log are hashed as stored; golden files fix their encoding.
func (r *reader) Hash() (string, uint64, error) {
	g, err := r.databases.acquire()
	if err != nil {
		return "", 0, err
	}
	defer r.databases.release(g)
	snapshot := g.db.NewSnapshot()
	defer snapshot.Close()
	meta, err := layout.LoadMeta(snapshot)
	if err != nil {
		return "", 0, fmt.Errorf("hash pinset: %w", err)
	}
	hash, err := audit.Hash(snapshot, meta, *g.peers.Load(), r.databases.stopCheck(context.Background()))
	if err != nil {
		return "", 0, fmt.Errorf("hash pinset: %w", err)
	}
	return hash, meta.Applied, nil
}
