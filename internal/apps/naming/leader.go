package naming

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Concurrent requests to the routing system for renewals.
const (
	maxPuts          = 64
	maxNamespacePuts = 16
)

// Leader executes the changes to names and renews them. Each write is a compare-and-swap, so it is safe on a
// deposed leader too.
type Leader struct {
	Deps
	store               records.Store[record]
	locks               *limiter // by namespace for labels, and by IPNS name for publications
	puts, namespacePuts *limiter

	mu       sync.Mutex
	renewers map[state.RecordKey]*renewer // empty unless this peer leads
}

// NewLeader returns a Leader.
func NewLeader(deps Deps) *Leader {
	return &Leader{Deps: deps, store: kind.In(deps.Records).Audited(""), renewers: map[state.RecordKey]*renewer{},
		locks: newLimiter(1), puts: newLimiter(maxPuts), namespacePuts: newLimiter(maxNamespacePuts)}
}

// Bindings returns the operations that run on the leader.
func (l *Leader) Bindings() []operation.Binding {
	return []operation.Binding{
		ops.CreateOwnedName.Bind(l.create),
		ops.ImportOwnedName.Bind(l.importKey),
		ops.PublishOwnedName.Bind(l.publish),
		ops.RenameOwnedName.Bind(l.rename),
		ops.RemoveOwnedName.Bind(operation.NoResponse(l.remove)),
	}
}

// Lead runs a renewer for each name until ctx is cancelled. It needs Deps.Routing.
func (l *Leader) Lead(ctx context.Context) {
	for l.Cluster.Barrier(ctx) != nil {
		if !backoff.Sleep(ctx, time.Second) {
			return
		}
	}
	var running sync.WaitGroup
	defer running.Wait()
	defer l.setRenewers(ctx, &running, nil)
	for range l.store.Changes(ctx, checkInterval) {
		revisions, err := l.revisions()
		if worker.Report(ctx, err); err == nil {
			l.setRenewers(ctx, &running, revisions)
		}
	}
}

func (l *Leader) revisions() (map[state.RecordKey]uint64, error) {
	revisions := map[state.RecordKey]uint64{}
	for stored, err := range l.Pinset.Records(kind.Name, api.AllNamespaces) {
		if err != nil {
			return nil, err
		}
		if stored.HasSecret {
			revisions[stored.RecordKey] = stored.Revision
		}
	}
	return revisions, nil
}

// setRenewers starts, wakes and stops renewers to match the records.
func (l *Leader) setRenewers(ctx context.Context, running *sync.WaitGroup, revisions map[state.RecordKey]uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, r := range l.renewers {
		if revisions[key] == 0 {
			r.stop()
			delete(l.renewers, key)
		}
	}
	for key, revision := range revisions {
		if l.renewers[key] == nil {
			l.renewers[key] = l.startRenewer(ctx, running, key)
		}
		l.renewers[key].notify(revision)
	}
}

func (l *Leader) now() time.Time { return l.Wall().UTC().Truncate(time.Millisecond) }

// errUnchanged makes update succeed without a write.
var errUnchanged = errors.New("unchanged")

// update changes the latest version of e's record. action is for the audit log, and may be empty.
func (l *Leader) update(ctx context.Context, e entry, action string, change func(*record) error) (entry, error) {
	value, err := l.store.Audited(action).Update(ctx, e.Namespace, e.Name, change)
	if err != nil && !errors.Is(err, errUnchanged) {
		return e, err
	}
	e.Value = value
	return e, nil
}

// requestID returns the part of the request's ID that a record remembers.
func requestID(ctx context.Context) string {
	id := operation.RequestID(ctx)
	return id[:min(len(id), 14)]
}

// asCluster returns a context for the cluster's own writes in a namespace.
func asCluster(ctx context.Context, namespace string) context.Context {
	return api.WithCaller(ctx, api.Caller{Namespace: namespace, User: "(names)"})
}
