package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

// stoppedPinset accesses the pinset in a locked data directory.
type stoppedPinset struct {
	peer     datadir.Peer
	defaults Replication
	state    *state.Pinset
	reserve  *reserve.Reserve // may be nil
	unlock   func() error
	solo     *soloLog   // nil until the first change
	soloMu   sync.Mutex // guards starting solo
}

// openStopped opens the pinset, or creates it if the peer has never run.
func openStopped(of datadir.Peer, defaults Replication) (*stoppedPinset, error) {
	spare := openReserve(of.Dir)
	pinset, err := state.Open(spare.On(vfs.Default), filepath.Join(of.Dir, "state"))
	if err != nil {
		return nil, err
	}
	return &stoppedPinset{peer: of, defaults: defaults, state: pinset, reserve: spare}, nil
}

func (*stoppedPinset) Running() bool { return false }

func (p *stoppedPinset) Close() error {
	var err error
	if p.solo != nil {
		err = p.solo.stop()
	}
	return errors.Join(err, p.state.Close(), p.unlock())
}

func (p *stoppedPinset) Closed(context.Context) (managed.Closure, error) {
	return managed.ClosureOf(p.defaults.Restrictions), nil
}

func (p *stoppedPinset) Dump(ctx context.Context, namespace string, begin func(uint64) error, each func(backup.Record) error) ([]string, error) {
	found, err := p.inspect(func(string) {})
	if err != nil {
		return nil, err
	}
	return append(unappliedNote(found), omittedNotes(p.state, namespace)...), dumpPinset(ctx, p.state, namespace, time.Now(), begin, each)
}

// Tenants returns the namespaces and API tokens, for use before an import. If the peer has run
// before, it first applies the log entries that the pinset may still lack.
func (p *stoppedPinset) Tenants(ctx context.Context) (out importer.TenantsResult, err error) {
	if _, err := vfs.Default.Stat(filepath.Join(p.peer.Dir, "raft")); err == nil {
		if err := p.lead(ctx); err != nil {
			return out, err
		}
	}
	out.Supported = !p.defaults.HoldVersion || p.state.Version() >= api.NamespacesSince
	if out.CommandVersion = p.state.Known(); p.defaults.HoldVersion {
		out.CommandVersion = p.state.Version()
	}
	out.Members, out.Closure = []peer.ID{p.peer.Identity.ID}, managed.ClosureOf(p.defaults.Restrictions)
	out.NeverRan = p.state.ClusterID() == ""
	return withContents(ctx, out, p.state, time.Now())
}

// unappliedNote returns a note if the Raft log is ahead of the pinset.
func unappliedNote(found consensus.Inspection) []string {
	if found.Unapplied == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the Raft log has %d entries that are not in the pinset yet; "+
		"start the peer to apply those that are committed", found.Unapplied)}
}

// inspect checks the Raft log and snapshots, if the peer has ever run.
func (p *stoppedPinset) inspect(report func(string)) (consensus.Inspection, error) {
	dir := filepath.Join(p.peer.Dir, "raft")
	if _, err := vfs.Default.Stat(dir); err != nil || p.solo != nil {
		return consensus.Inspection{}, nil
	}
	logs, _, closeStores, err := consensus.OpenStores(dir, p.reserve)
	if err != nil {
		return consensus.Inspection{}, err
	}
	found, err := consensus.Inspect(vfs.Default, dir, logs, p.state.Applied(), report)
	return found, errors.Join(err, closeStores())
}

func (p *stoppedPinset) Hash(context.Context) (HashResult, error) {
	hash, index, err := p.state.Hash()
	return HashResult{Hash: hash, Index: index}, err
}

func (p *stoppedPinset) Check(ctx context.Context) (CheckResult, error) {
	out, err := checkPinset(ctx, p.state)
	if err != nil {
		return out, err
	}
	found, err := p.inspect(out.report)
	out.Notes = unappliedNote(found)
	return out, err
}

func (p *stoppedPinset) ImportTenants(ctx context.Context, records *importer.Lines) (importer.ImportResult, error) {
	return p.change(ctx, (*changer).importTenants, records)
}

func (p *stoppedPinset) Import(ctx context.Context, pins *importer.Lines) (importer.ImportResult, error) {
	return p.change(ctx, (*changer).importPins, pins)
}

func (p *stoppedPinset) Remove(ctx context.Context, pins *importer.Lines) (importer.ImportResult, error) {
	return p.change(ctx, (*changer).removePins, pins)
}

func (p *stoppedPinset) change(ctx context.Context, do change, lines *importer.Lines) (importer.ImportResult, error) {
	if err := p.lead(ctx); err != nil {
		return importer.ImportResult{}, err
	}
	return do.apply(ctx, p.solo.cluster, p.state, p.defaults.RecordKinds, p.state.Applied(), lines)
}

// lead starts a single-peer Raft cluster, so that changes go through the log as usual. It fails if
// the cluster has other members.
func (p *stoppedPinset) lead(ctx context.Context) (err error) {
	p.soloMu.Lock()
	defer p.soloMu.Unlock()
	if p.solo != nil {
		return nil
	}
	// Use a code that callers do not retry: retries would hold the directory lock and keep the peer
	// from starting.
	refused := api.Errorf(api.CodeUnsupported, "the peer in %s belongs to a cluster with other members, so it cannot import while stopped: "+
		"start it and import again", p.peer.Dir)
	members, err := p.state.Members()
	if err != nil {
		return err
	}
	for _, member := range members {
		if member.ID != p.peer.Identity.ID {
			return refused
		}
	}
	if !p.peer.Cluster.Founder {
		return refused
	}
	p.solo, err = startSolo(ctx, p.peer, p.state, p.reserve, p.defaults)
	return err
}

// soloLog is the Raft log of a single peer, without a network.
type soloLog struct {
	log     *consensus.Log
	cluster *cluster.Cluster
	cancel  context.CancelFunc
	done    chan error
	close   func() error
}

const soloTimeout = time.Minute // to become leader, which normally takes a second

func startSolo(ctx context.Context, of datadir.Peer, pinset *state.Pinset, spare *reserve.Reserve, defaults Replication) (*soloLog, error) {
	dir, self := filepath.Join(of.Dir, "raft"), of.Identity.ID
	logs, stable, closeStores, err := consensus.OpenStores(dir, spare)
	if err != nil {
		return nil, err
	}
	s := &soloLog{done: make(chan error, 1), close: closeStores}
	s.log, err = consensus.New(consensus.Config{ID: self, Dir: dir},
		consensus.Deps{Machine: pinset, Transport: consensus.Alone(self), Logs: logs, Stable: stable, FS: spare.On(vfs.Default),
			Lead: func(ctx context.Context) { <-ctx.Done() }, Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = s.bootstrap(self)
	}
	if err == nil {
		s.cluster, err = cluster.New(cluster.Config{Self: self, DefaultMin: defaults.Min, DefaultMax: defaults.Max, HoldVersion: defaults.HoldVersion,
			Require: defaults.Require, Avoid: defaults.Avoid, TrustClock: true},
			cluster.Deps{State: pinset, Log: s.log, Membership: s.log, Peers: soloPeers{self, defaults.Tags}, Remote: soloRemote{}})
	}
	if err != nil {
		return nil, errors.Join(err, closeStores())
	}
	run, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.cancel = cancel
	go func() { s.done <- s.log.Run(run) }()
	err = s.wait(ctx, self)
	if err == nil && !defaults.HoldVersion {
		err = s.upgrade(ctx, pinset, self)
	}
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

// upgrade raises the cluster version so that every pin option is available, as a running peer would.
func (s *soloLog) upgrade(ctx context.Context, pinset *state.Pinset, self peer.ID) error {
	known := pinset.Known()
	if pinset.Version() >= known {
		return nil
	}
	var commands [][]byte
	member, exists, err := pinset.Member(self)
	if err != nil {
		return err
	}
	if exists && member.CommandVersion < known {
		member.CommandVersion = known
		commands = append(commands, state.PutMemberCommand{Member: member}.Encode())
	}
	results, err := s.log.ProposeAll(ctx, append(commands, state.RaiseVersionCommand{Version: known}.Encode()))
	for _, result := range results {
		if result, ok := result.(*state.Result); ok && result.Err != nil {
			return result.Err
		}
	}
	return err
}

// bootstrap bootstraps Raft if the peer has never run.
func (s *soloLog) bootstrap(self peer.ID) error {
	has, err := s.log.HasState()
	if err != nil || has {
		return err
	}
	return s.log.Bootstrap([]peer.ID{self})
}

// wait returns once this process is the leader and has applied the entire log.
func (s *soloLog) wait(ctx context.Context, self peer.ID) error {
	ctx, cancel := context.WithTimeout(ctx, soloTimeout)
	defer cancel()
	select {
	case <-s.log.Ready():
	case <-ctx.Done():
		return context.Cause(ctx)
	case err := <-s.done:
		s.done <- err
		return fmt.Errorf("open the Raft log: %w", err)
	}
	for _, member := range s.log.Members() {
		if member.ID != self {
			return api.Errorf(api.CodeConflict,
				"this peer's Raft log lists other members, so it cannot import while stopped: start it and import again")
		}
	}
	for again := backoff.New(10*time.Millisecond, 200*time.Millisecond); ; {
		index, err := s.log.ReadIndex(ctx)
		if err == nil {
			return s.log.WaitApplied(ctx, index)
		}
		if !again.Wait(ctx) {
			return fmt.Errorf("start the stopped peer's Raft log as its only member and become leader: %w", err)
		}
	}
}

func (s *soloLog) stop() error {
	s.cancel()
	err := <-s.done
	return errors.Join(err, s.close())
}

// soloRemote stands in for the calls to other peers. None is made, because this peer is the leader.
type soloRemote struct{ cluster.Remote }

// soloPeers is the view of a single-peer cluster. Free space is irrelevant, as there is no other peer.
type soloPeers struct {
	self peer.ID
	tags map[string]string
}

func (p soloPeers) View() []api.PeerView {
	return []api.PeerView{{State: api.PeerUp, Report: api.PeerReport{Peer: p.self, FreeBytes: 1, Addresses: []multiaddr.Multiaddr{},
		Version: "stopped", Tags: p.tags}}} // without a version it would count as having every tag
}

func (soloPeers) Changed() <-chan struct{}         { return nil }
func (soloPeers) Confirmed() (time.Duration, bool) { return 0, true }
func (soloPeers) Report(context.Context) error     { return nil }
