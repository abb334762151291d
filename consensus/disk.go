package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/consensus/internal/snapshots"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
)

// disk holds the persistent state: the log, the term and vote, the snapshots and the machine.
// Unless noted otherwise, its methods must be called before Run.
type disk struct {
	config    Config
	machine   Machine
	logs      raft.LogStore // the unwrapped log store; Raft uses the field fenced instead
	fenced    *fencedLogs
	stable    raft.StableStore
	store     *snapshots.Store
	applied   *watermark     // index that the machine has applied
	transport raft.Transport // gives Raft the local address
	logger    *slog.Logger
}

// HasState reports whether this peer has ever been part of a cluster. Call it before Run.
func (d *disk) HasState() (bool, error) {
	last, err := d.logs.LastIndex()
	if err != nil {
		return false, fmt.Errorf("read last index of the log: %w", err)
	}
	if last > 0 {
		return true, nil
	}
	// An unreadable snapshot counts too: a peer that has one must not bootstrap a second cluster.
	return d.store.Any()
}

// Bootstrap creates a new cluster whose voters are ids, which must include this peer. Call it
// before Run. It fails with conflict if the peer already has state.
func (d *disk) Bootstrap(ids []peer.ID) error {
	has, err := d.HasState()
	if err != nil {
		return err
	}
	term, err := d.stable.GetUint64([]byte(keyCurrentTerm))
	if err != nil {
		return fmt.Errorf("read current term: %w", err)
	}
	if has || term > 1 {
		return api.Errorf(api.CodeConflict, "this peer already belongs to a cluster; "+
			"to bootstrap a new one, remove its consensus directory %s", d.config.Dir)
	}
	// A crash during bootstrap leaves term 1 and no log, which Raft would treat as existing state.
	if term == 1 {
		if err := d.stable.SetUint64([]byte(keyCurrentTerm), 0); err != nil {
			return fmt.Errorf("reset current term: %w", err)
		}
	}
	if err := raft.BootstrapCluster(d.raftConfig(), d.logs, d.stable, d.store, d.transport, votersOf(ids)); err != nil {
		return fmt.Errorf("bootstrap cluster: %w", err)
	}
	return nil
}

func (d *disk) raftConfig() *raft.Config {
	config := d.config.raftConfig()
	config.Logger = raftLogger{out: d.logger, name: "raft"}
	return config
}

// recover brings the machine up to the newest snapshot and checks that the log continues from
// there. Raft assumes both without checking. A peer whose log may be incomplete must not start,
// because it would vote with it (INV-LEADER).
func (d *disk) recover(machine *fsm) error {
	newest, skipped, corruption, err := d.restoreNewest(machine)
	if err != nil {
		return err
	}
	applied := machine.machine.Applied()
	d.applied.advance(applied)
	first, last, err := logBounds(d.fenced)
	if err != nil {
		return err
	}
	if first > newest.Index+1 {
		return errors.Join(fmt.Errorf("the Raft log in %s starts at entry %d, but the newest intact snapshot "+
			"ends at %d, so entries are missing; %s",
			d.config.Dir, first, newest.Index, rejoinAdvice), corruption)
	}
	if last = max(last, newest.Index); skipped > last {
		return errors.Join(fmt.Errorf("the snapshot in %s up to entry %d is corrupt, and the log and the "+
			"other snapshots end at %d, so entries are lost; %s",
			d.config.Dir, skipped, last, rejoinAdvice), corruption)
	}
	if applied > last {
		return errors.Join(fmt.Errorf("the pinset has applied entry %d, but the Raft log and snapshots in %s "+
			"end at %d, so they do not belong together; %s",
			applied, d.config.Dir, last, rejoinAdvice), corruption)
	}
	return nil
}

// restoreNewest brings the machine up to the newest intact snapshot. The machine can be behind
// after a crash between receiving and restoring a snapshot, after losing unsynced writes, or after
// being reset because of corruption.
//
// Corrupt snapshots are skipped: corruption holds their errors and skipped their highest index.
func (d *disk) restoreNewest(machine *fsm) (newest snapshots.Meta, skipped uint64, corruption, err error) {
	for {
		newest, found, err := d.store.Newest()
		if err != nil || !found {
			return newest, skipped, corruption, err
		}
		err = machine.restore(newest, d.store.StateDir(newest.ID))
		if err == nil {
			return newest, skipped, corruption, nil
		}
		if !errors.Is(err, errRestore) || reserve.Full(err) {
			return newest, skipped, corruption, err
		}
		d.logger.Error("skipping a snapshot that cannot be restored", "id", newest.ID, "error", err)
		corruption = errors.Join(corruption, err)
		skipped = max(skipped, newest.Index)
		d.store.MarkCorrupt(newest.ID, err)
		d.store.ResetLast() // safe, because Raft has not seen it yet
	}
}

// Damaged returns the errors of this peer's corrupt snapshots by directory. They are skipped, and
// removed once two newer intact snapshots exist. It may be called at any time.
func (d *disk) Damaged() map[string]error { return d.store.Corrupt() }

// SnapshotTime returns when the newest snapshot was written, or the zero time if that is unknown.
// It reads the disk and may be called at any time.
func (d *disk) SnapshotTime() time.Time { return d.store.ModTime() }

// ForceMembers rewrites the membership of a stopped peer so that ids are the only voters. It
// recovers a cluster that has permanently lost quorum.
//
// Every entry in this peer's log becomes committed, even if it never was. All other former members
// must discard their state and join again. The commands, if any, become the last entry and are
// applied atomically with the change. ForceMembers fails with conflict if this peer never belonged
// to a cluster.
func (d *disk) ForceMembers(ids []peer.ID, commands [][]byte) error {
	has, err := d.HasState()
	if err != nil {
		return err
	}
	if !has {
		return api.Errorf(api.CodeConflict, "this peer has no cluster state in %s to recover from", d.config.Dir)
	}
	if err := d.store.Prepare(); err != nil {
		return err
	}
	machine := &fsm{machine: d.machine, store: d.store, logs: d.fenced, applied: d.applied, logger: d.logger,
		failure: newFailure(slog.New(slog.DiscardHandler))} // the cause is returned, not logged
	if err := d.recover(machine); err != nil {
		return fmt.Errorf("force a new set of Raft voters: %w", err)
	}
	if len(commands) > 0 {
		if err := d.appendForced(commands); err != nil {
			return fmt.Errorf("force a new set of Raft voters: %w", err)
		}
	}
	// Use the raw log store: RecoverCluster handles read errors.
	err = raft.RecoverCluster(d.raftConfig(), machine, d.logs, d.stable, d.store, d.transport, votersOf(ids))
	if machine.failure.failed() {
		err = machine.failure.cause // more specific than Raft's error
	}
	if err != nil {
		return fmt.Errorf("force a new set of Raft voters: %w", err)
	}
	return nil
}

// appendForced appends an entry to the log in the current term.
func (d *disk) appendForced(commands [][]byte) error {
	newest, _, err := d.store.Newest()
	if err != nil {
		return err
	}
	_, last, err := logBounds(d.fenced)
	if err != nil {
		return err
	}
	term, err := d.stable.GetUint64([]byte(keyCurrentTerm))
	if err != nil {
		return fmt.Errorf("read current term: %w", err)
	}
	return d.logs.StoreLog(&raft.Log{Index: max(last, newest.Index) + 1, Term: term, Type: raft.LogCommand, Data: encodeEntry(commands)})
}

func votersOf(ids []peer.ID) raft.Configuration {
	var out raft.Configuration
	for _, id := range ids {
		out.Servers = append(out.Servers, raft.Server{ID: serverID(id), Address: serverAddress(id), Suffrage: raft.Voter})
	}
	return out
}
