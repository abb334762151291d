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
	"github.com/holdfast-ipfs/holdfast/internal/storage/reserve"
)

// disk is what this peer keeps between two runs: log, term and vote, snapshots, and
// the machine that they build. Its methods are for before Run, unless they say else.
type disk struct {
	config    Config
	machine   Machine
	logs      raft.LogStore // as it is; fenced is what raft is given
	fenced    *fencedLogs
	stable    raft.StableStore
	store     *snapshots.Store
	mark      *watermark     // what the machine contains
	transport raft.Transport // raft wants to know its address from it
	logger    *slog.Logger
}

// HasState says whether this peer was ever part of a cluster. It is for before
// Run.
func (d *disk) HasState() (bool, error) {
	last, err := d.logs.LastIndex()
	if err != nil {
		return false, fmt.Errorf("read last index of the log: %w", err)
	}
	if last > 0 {
		return true, nil
	}
	// A snapshot that cannot be read is one all the same: who has it must not begin
	// another cluster.
	return d.store.Any()
}

// Bootstrap makes this peer the founder of a cluster whose voters are ids,
// itself among them. It is for before Run, and conflicts with existing state.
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
		return api.Errorf(api.CodeConflict, "this peer already belongs to a cluster; remove its consensus folder %s to found another", d.config.Dir)
	}
	// A crash in mid-bootstrap leaves term 1 and no log; raft would take that
	// for a member.
	if term == 1 {
		if err := d.stable.SetUint64([]byte(keyCurrentTerm), 0); err != nil {
			return fmt.Errorf("reset current term: %w", err)
		}
	}
	if err := raft.BootstrapCluster(d.raftConfig(), d.logs, d.stable, d.store, d.transport, votersOf(ids)); err != nil {
		return fmt.Errorf("found a cluster: %w", err)
	}
	return nil
}

func (d *disk) raftConfig() *raft.Config {
	config := d.config.raftConfig()
	config.Logger = raftLogger{out: d.logger, name: "raft"}
	return config
}

// recover makes the machine contain what the newest snapshot does, and checks
// that the log goes on from there. Raft itself takes both for granted. A peer
// that is not sure of its log does not vote with it (INV-LEADER).
func (d *disk) recover(machine *fsm) error {
	newest, passed, damage, err := d.restoreNewest(machine)
	if err != nil {
		return err
	}
	applied := machine.machine.Applied()
	d.mark.advance(applied)
	first, last, err := d.fenced.bounds()
	if err != nil {
		return err
	}
	if first > newest.Index+1 {
		return errors.Join(fmt.Errorf("the log in %s begins at %d, but the newest whole snapshot ends at %d: entries between are missing; %s",
			d.config.Dir, first, newest.Index, joinAgain), damage)
	}
	if last = max(last, newest.Index); passed > last {
		return errors.Join(fmt.Errorf("a snapshot in %s up to entry %d is damaged, and log and other snapshots end at %d: this peer has forgotten what it knew; %s",
			d.config.Dir, passed, last, joinAgain), damage)
	}
	if applied > last {
		return errors.Join(fmt.Errorf("the state contains entry %d, but log and snapshots in %s end at %d: they do not belong together; %s",
			applied, d.config.Dir, last, joinAgain), damage)
	}
	return nil
}

// restoreNewest brings the machine to the newest snapshot that is whole. The
// machine is behind it after a crash between the receipt of a snapshot and its
// restore, when the disk lost what the machine had not synced, or when the
// machine was damaged and begins anew. Snapshots that turn out to be damaged are
// passed over; damage says so, and passed is how far they reached.
func (d *disk) restoreNewest(machine *fsm) (newest snapshots.Meta, passed uint64, damage, err error) {
	for {
		newest, found, err := d.store.Newest()
		if err != nil || !found {
			return newest, passed, damage, err
		}
		err = machine.restore(newest, d.store.State(newest.ID))
		if err == nil {
			return newest, passed, damage, nil
		}
		if !errors.Is(err, errRestore) || reserve.Full(err) {
			return newest, passed, damage, err
		}
		d.logger.Error("a snapshot cannot be restored, and is passed over", "id", newest.ID, "error", err)
		damage = errors.Join(damage, err)
		passed = max(passed, newest.Index)
		d.store.PassOver(newest.ID, err)
		d.store.Forget() // raft has not seen it yet
	}
}

// Damaged are the folders of this peer's snapshots that are not what they were,
// and what was found. They are passed over, and removed once there are two newer
// ones that are whole.
func (d *disk) Damaged() map[string]error { return d.store.Damaged() }

// SnapshotTime asks the disk when the newest snapshot was made or came; zero:
// there is none, or it does not say.
func (d *disk) SnapshotTime() time.Time { return d.store.Made() }

// ForceMembers rewrites the membership on the disk of a peer that does not
// run: ids become the voters. It is for a cluster that has lost its majority
// for good. Every entry in this peer's log counts as committed, also those that
// never were, and no other former member may go on with its own state: it has
// to join again. Commands, if any, become the last entry: they are applied with
// the change, or not at all. Errors: conflict, this peer never belonged to a
// cluster.
func (d *disk) ForceMembers(ids []peer.ID, commands [][]byte) error {
	has, err := d.HasState()
	if err != nil {
		return err
	}
	if !has {
		return api.Errorf(api.CodeConflict, "this peer has no state in %s to go on from", d.config.Dir)
	}
	if err := d.store.Prepare(); err != nil {
		return err
	}
	machine := &fsm{machine: d.machine, store: d.store, logs: d.fenced, mark: d.mark, logger: d.logger,
		failure: newFailure(slog.New(slog.DiscardHandler))} // it is returned
	if err := d.recover(machine); err != nil {
		return fmt.Errorf("force the membership: %w", err)
	}
	if len(commands) > 0 {
		if err := d.appendForced(commands); err != nil {
			return fmt.Errorf("force the membership: %w", err)
		}
	}
	// The log is read without its fence: here raft takes errors well.
	err = raft.RecoverCluster(d.raftConfig(), machine, d.logs, d.stable, d.store, d.transport, votersOf(ids))
	if machine.failure.has() {
		err = machine.failure.cause // what raft makes of it says less
	}
	if err != nil {
		return fmt.Errorf("force the membership: %w", err)
	}
	return nil
}

// appendForced adds an entry to the log, as a leader of the present term.
func (d *disk) appendForced(commands [][]byte) error {
	newest, _, err := d.store.Newest()
	if err != nil {
		return err
	}
	_, last, err := d.fenced.bounds()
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
