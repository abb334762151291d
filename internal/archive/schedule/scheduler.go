package schedule

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
)

// Engine works on the archive of a schedule. A call may block although its context is cancelled, as
// on a network file system that is gone.
type Engine interface {
	// Check fails unless this peer can write to the archive.
	Check(context.Context, api.BackupScheduleRequest) error
	Backup(context.Context, api.BackupScheduleRequest, func(archive.Progress)) (api.BackupSnapshot, error)
	// Prune applies the retention to the snapshots of one cluster.
	Prune(ctx context.Context, req api.BackupScheduleRequest, cluster string, progress func(archive.Progress)) error
}

// Deps are the parts of a peer that a Scheduler uses.
type Deps struct {
	Self    peer.ID
	Name    string
	Records records.Table
	Engine  Engine
	Barrier func(context.Context) error // waits until this peer has applied every acknowledged write
	Leads   func() bool
	Secrets func() int // counts the cluster's keys and webhooks
	Wall    func() time.Time
	Logger  *slog.Logger
}

// Scheduler is one peer's part in the scheduled backups.
type Scheduler struct {
	deps     Deps
	store    records.Store[record] // its writes are not audited
	progress atomic.Pointer[progress]
}

// New returns a Scheduler. Call Lead while the peer is the leader.
func New(deps Deps) *Scheduler {
	return &Scheduler{deps: deps, store: kind.In(deps.Records).Audited("")}
}

var errNoSchedule = api.Errorf(api.CodeNotFound, "the cluster has no backup schedule; set one with 'cluster-ctl backup schedule set'")

// load returns the record and the request that set it. The entry has a revision even if it is invalid.
func (s *Scheduler) load() (entry records.Entry[record], req api.BackupScheduleRequest, err error) {
	entry, secret, err := s.store.Secret(records.ClusterWide, recordName)
	switch {
	case errors.Is(err, api.ErrNotFound), err == nil && len(secret) == 0: // the latter is from an edited export
		return entry, req, errNoSchedule
	case err != nil:
		return entry, req, err
	case json.Unmarshal(secret, &req.Credentials) != nil:
		return entry, req, api.Errorf(api.CodeInternal, "the stored credentials of the backup schedule are invalid; set it again")
	}
	req.BackupSchedule = entry.Value.Schedule
	return entry, req, nil
}

// abandonAfter is how long a cancelled call of the engine may take to release its lock and return.
const abandonAfter = 6 * time.Second

// detached calls f, and returns soon after ctx is done even if f does not. A target that hangs must not
// hold up a change of leader, a new schedule or the peer's shutdown.
func detached[T any](ctx context.Context, f func() (T, error)) (T, error) {
	type outcome struct {
		value T
		err   error
	}
	done := make(chan outcome, 1)
	go func() {
		value, err := f()
		done <- outcome{value, err}
	}()
	select {
	case o := <-done:
		return o.value, o.err
	case <-ctx.Done():
	}
	select {
	case o := <-done:
		return o.value, o.err
	case <-time.After(abandonAfter):
		return *new(T), ctx.Err()
	}
}
