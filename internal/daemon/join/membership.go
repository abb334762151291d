package join

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// Membership tracks whether a running peer is still a member of its cluster.
type Membership struct {
	dir       datadir.Peer
	persist   bool // false in simulation
	logger    *slog.Logger
	saveMu    sync.Mutex                // guards dir.Cluster and dirty
	dirty     bool                      // the last save failed
	leaving   atomic.Bool               // this peer has requested its own removal
	outside   atomic.Pointer[api.Error] // why this peer is not a member, or nil
	removed   atomic.Bool               // the Raft log removed this peer, permanently
	statusMu  sync.Mutex                // serializes changes to outside and removed
	dismissed atomic.Bool               // members deny this peer's membership, and not because of 'cluster-service recover'
	// returning means that a departure was interrupted by a restart. drainMu guards it and the drain.
	returning bool
	drainMu   sync.Mutex
}

// NewMembership returns a peer's Membership. With persist, it saves changes in the data directory.
func NewMembership(of datadir.Peer, persist bool, logger *slog.Logger) *Membership {
	m := &Membership{dir: of, persist: persist, logger: logger, returning: of.Cluster.ScaledDown && !of.Cluster.Removed}
	if of.Cluster.Removed {
		m.markRemoved()
	}
	return m
}

// markRemoved marks this peer as removed. It keeps running and reports that to every caller; if it
// exited, its supervisor would restart it in a loop.
func (m *Membership) markRemoved() {
	m.statusMu.Lock()
	defer m.statusMu.Unlock()
	if m.removed.Load() {
		return
	}
	why := m.notMember("it was removed ('cluster-ctl peers rm'), or has left")
	if m.leaving.Load() {
		m.outside.Store(why)
		m.logger.Info("this peer has left its cluster")
	} else {
		m.storeOutside(why)
	}
	m.removed.Store(true)
}

// Outside returns why this peer is not a member, or nil if it is one as far as it knows.
func (m *Membership) Outside() *api.Error { return m.outside.Load() }

// Conditions returns an alert if this peer is no longer a member of its cluster.
func (m *Membership) Conditions() []api.Condition {
	if why := m.outside.Load(); why != nil {
		return alerts.Raise(api.Condition{Name: api.AlertNotMember, Message: why.Message})
	}
	return nil
}

// Watch records this peer's admission to and removal from the cluster, until ctx is done.
func (m *Membership) Watch(ctx context.Context, pinset Pinset) error {
	member := false
	for {
		changed := pinset.Changed()
		_, now, err := pinset.Member(m.dir.Identity.ID)
		if err != nil {
			return err
		}
		if member && !now {
			m.markRemoved()
			if err := m.saveRemoval(); err != nil {
				return err
			}
			<-ctx.Done()
			return nil
		}
		if now && !member {
			if err := m.saveMember(); err != nil {
				return err
			}
		}
		member = now
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// update applies change to the ClusterInfo and saves it if necessary.
func (m *Membership) update(change func(*datadir.ClusterInfo) (changed bool)) error {
	if !m.persist {
		return nil
	}
	m.saveMu.Lock()
	defer m.saveMu.Unlock()
	if !change(&m.dir.Cluster) && !m.dirty {
		return nil
	}
	err := m.dir.Cluster.Save(m.dir.Dir)
	m.dirty = err != nil
	return err
}

// saveMember records in cluster.json that the bootstrap peer has bootstrapped the cluster, and
// whether service.json exists.
func (m *Membership) saveMember() error {
	return m.update(func(info *datadir.ClusterInfo) bool {
		_, err := os.Stat(filepath.Join(m.dir.Dir, datadir.ConfigFile))
		if info.Founded == info.Founder && info.Settings == (err == nil) {
			return false
		}
		info.Founded, info.Settings = info.Founder, err == nil
		return true
	})
}

func (m *Membership) saveRemoval() error {
	return m.update(func(info *datadir.ClusterInfo) bool {
		was := info.Removed
		info.Founded, info.Removed = info.Founder, true
		return !was
	})
}

func (m *Membership) saveScaledDown(is bool) error {
	return m.update(func(info *datadir.ClusterInfo) bool {
		was := info.ScaledDown
		info.ScaledDown = is
		return was != is
	})
}

// leaveTimeout bounds leaving the cluster during shutdown.
const leaveTimeout = 15 * time.Second

// Leave removes the peer from the cluster at shutdown, if the cluster allows it. A refusal is only logged.
func (m *Membership) Leave(leave func(context.Context) error, pinset Pinset) error {
	if m.removed.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	m.leaving.Store(true)
	err := leave(ctx)
	if err != nil {
		// The removal may have succeeded although the reply was lost.
		if _, member, _ := pinset.Member(m.dir.Identity.ID); member {
			m.leaving.Store(false)
			m.logger.Warn("cannot leave the cluster; this peer stays a member", "err", err)
			return nil
		}
	}
	m.markRemoved()
	return m.saveRemoval()
}
