package admin

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Recovery is a stopped peer that is to continue alone because its cluster has permanently lost its
// quorum. It must be closed.
type Recovery struct {
	Folder datadir.Peer
	// Lost lists the other members. Recover removes them, and they must join again.
	Lost []api.Member
	Pins uint64

	state *state.Pinset
	log   *consensus.Log
	close []func() error
}

// OpenRecovery opens a data directory without changing it. It fails if the directory has no peer,
// or the peer is running or was removed.
func OpenRecovery(dir string) (_ *Recovery, err error) {
	r := &Recovery{}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.Close())
		}
	}()
	if r.Folder, err = datadir.Load(dir); err != nil {
		return nil, err
	}
	if r.Folder.Cluster.Removed {
		return nil, datadir.Removed(dir)
	}
	unlock, err := datadir.Lock(dir)
	if err != nil {
		return nil, err
	}
	r.close = append(r.close, unlock)
	spare := openReserve(dir)
	files := spare.On(vfs.Default)
	if r.state, err = state.Open(files, filepath.Join(dir, "state")); err != nil {
		return nil, err
	}
	r.close = append(r.close, r.state.Close)
	logs, stable, closeStores, err := consensus.OpenStores(filepath.Join(dir, "raft"), spare)
	if err != nil {
		return nil, fmt.Errorf("open the Raft log: %w", err)
	}
	r.close = append(r.close, closeStores)
	r.log, err = consensus.New(consensus.Config{ID: r.Folder.Identity.ID, Dir: filepath.Join(dir, "raft")},
		consensus.Deps{Machine: r.state, Transport: consensus.Alone(r.Folder.Identity.ID), Logs: logs, Stable: stable, FS: files})
	if err != nil {
		return nil, err
	}
	return r, r.load()
}

// openReserve returns the stopped peer's disk reserve, a file that is given up to free space if the
// disk is full. The peer recreates it at startup. dir must be locked.
func openReserve(dir string) *reserve.Reserve {
	spare := reserve.Existing(filepath.Join(dir, datadir.ReserveFile), slog.New(slog.DiscardHandler))
	spare.Check()
	return spare
}

// load reads the other members into r.Lost and the number of pins into r.Pins.
func (r *Recovery) load() error {
	members, err := r.state.Members()
	if err != nil {
		return err
	}
	r.Lost = nil
	for _, m := range members {
		if m.ID != r.Folder.Identity.ID {
			r.Lost = append(r.Lost, m)
		}
	}
	r.Pins = r.state.Stats().Pins
	return nil
}

// Recover makes this peer the only member and keeps all pins. After a crash it can be repeated.
func (r *Recovery) Recover() error {
	self := []peer.ID{r.Folder.Identity.ID}
	if err := r.log.ForceMembers(self, nil); err != nil {
		return err
	}
	// The log is now applied, so all members are known.
	if err := r.load(); err != nil {
		return err
	}
	var commands [][]byte
	for _, m := range r.Lost {
		commands = append(commands, state.RemoveMemberCommand{ID: m.ID}.Encode())
	}
	if len(commands) == 0 && !r.Folder.Cluster.Recovered.IsZero() {
		return nil // already recovered
	}
	if r.state.Version() >= api.EventsSince {
		commands = append(commands, state.RenewEventIDsCommand{Salt: rand.Uint32()}.Encode())
	}
	if len(commands) > 0 {
		if err := r.log.ForceMembers(self, commands); err != nil {
			return err
		}
	}
	r.Folder.Cluster.Recovered = time.Now().UTC().Truncate(time.Second)
	return r.Folder.Cluster.Save(r.Folder.Dir)
}

// Close releases the data directory.
func (r *Recovery) Close() error {
	var errs []error
	for i := len(r.close) - 1; i >= 0; i-- {
		errs = append(errs, r.close[i]())
	}
	r.close = nil
	return errors.Join(errs...)
}
