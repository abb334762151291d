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
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// Membership is a running peer's part in its cluster, and its end.
type Membership struct {
	folder datadir.Folder
	notes  bool // are made in the folder; simulation has none
	logger *slog.Logger
	noting sync.Mutex // for what folder.Cluster says, and the next
	behind bool       // folder.Cluster is not as the folder has it: that could not be written
	// leaving says that this peer has asked for its own removal.
	leaving atomic.Bool
	// outside is why this peer has no part in its cluster; nil: it has one, or
	// nobody says otherwise.
	outside atomic.Pointer[api.Error]
	// removed says that the cluster's own log did, so it is for good.
	removed atomic.Bool
	saying  sync.Mutex // changes these two
	// dismissed says that members say so, and not because one of them was recovered.
	dismissed atomic.Bool
	// returning says that this peer was to leave before it was started again. Whoever
	// changes that, and the drain with it, has the turn.
	returning bool
	turn      sync.Mutex
}

// NewMembership is that of a peer in a folder, which remembers it if notes says so.
func NewMembership(of datadir.Folder, notes bool, logger *slog.Logger) *Membership {
	m := &Membership{folder: of, notes: notes, logger: logger, returning: of.Cluster.ScaledDown && !of.Cluster.Removed}
	if of.Cluster.Removed {
		m.end()
	}
	return m
}

// end makes this peer one that was removed. It runs on, and says so wherever it is
// asked: if it ended, whoever keeps it running would start it again and again.
func (m *Membership) end() {
	m.saying.Lock()
	defer m.saying.Unlock()
	if m.removed.Load() {
		return
	}
	why := m.notMember("it was removed ('cluster-ctl peers rm'), or has left")
	if m.leaving.Load() {
		m.outside.Store(why)
		m.logger.Info("this peer has left its cluster")
	} else {
		m.say(why)
	}
	m.removed.Store(true)
}

// Outside is why this peer has no part in its cluster; nil: it has one, as far as
// it knows.
func (m *Membership) Outside() *api.Error { return m.outside.Load() }

// Conditions tells the same as an alert.
func (m *Membership) Conditions() []api.Condition {
	if why := m.outside.Load(); why != nil {
		return []api.Condition{{Name: api.AlertNotMember, Message: why.Message}}
	}
	return nil
}

// Watch notes when the cluster removes this peer, which then takes no part in it any
// more. The folder remembers it.
func (m *Membership) Watch(ctx context.Context, pinset Pinset) error {
	member := false
	for {
		changed := pinset.Changed()
		_, now, err := pinset.Member(m.folder.Identity.ID)
		if err != nil {
			return err
		}
		if member && !now {
			m.end()
			if err := m.noteRemoval(); err != nil {
				return err
			}
			<-ctx.Done()
			return nil
		}
		if now && !member {
			if err := m.noteMember(); err != nil {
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

// note has the folder remember something of this peer's cluster, if that changes what
// it remembers.
func (m *Membership) note(change func(*datadir.ClusterInfo) (changed bool)) error {
	if !m.notes {
		return nil
	}
	m.noting.Lock()
	defer m.noting.Unlock()
	if !change(&m.folder.Cluster) && !m.behind {
		return nil
	}
	err := m.folder.Cluster.Save(m.folder.Dir)
	m.behind = err != nil
	return err
}

// noteMember notes that this peer has become a member: that the founder's cluster
// is there, and whether there are settings.
func (m *Membership) noteMember() error {
	return m.note(func(info *datadir.ClusterInfo) bool {
		_, err := os.Stat(filepath.Join(m.folder.Dir, datadir.ConfigFile))
		if info.Founded == info.Founder && info.Settings == (err == nil) {
			return false
		}
		info.Founded, info.Settings = info.Founder, err == nil
		return true
	})
}

// noteRemoval has the folder remember that its peer is no member any more.
func (m *Membership) noteRemoval() error {
	return m.note(func(info *datadir.ClusterInfo) bool {
		was := info.Removed
		info.Founded, info.Removed = info.Founder, true
		return !was
	})
}

// noteScaledDown has it remember that the peer was to leave because its pod was to go.
func (m *Membership) noteScaledDown(is bool) error {
	return m.note(func(info *datadir.ClusterInfo) bool {
		was := info.ScaledDown
		info.ScaledDown = is
		return was != is
	})
}

// leaveTimeout is how long a shutdown may take to leave the cluster first.
const leaveTimeout = 15 * time.Second

// Leave takes the peer out of the cluster before it stops, if the others can do
// without it. It stops in any case.
func (m *Membership) Leave(leave func(context.Context) error, pinset Pinset) error {
	if m.removed.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	m.leaving.Store(true)
	err := leave(ctx)
	if err != nil {
		// The answer may have been lost, and not the deed.
		if _, member, _ := pinset.Member(m.folder.Identity.ID); member {
			m.leaving.Store(false)
			m.logger.Warn("this peer stays a member of its cluster", "err", err)
			return nil
		}
	}
	m.end()
	return m.noteRemoval()
}
