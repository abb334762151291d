package daemon

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/consensus/libp2ptransport"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/logging"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/pintracker"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Node is a peer's IPFS node: embedded, external or fake.
type Node = contract.Node

// RaftBackend is the transport and the stores that Raft uses.
type RaftBackend struct {
	Transport raft.Transport
	Logs      raft.LogStore
	Stable    raft.StableStore
	Close     func() error // closes the stores
}

// Seams are the dependencies that tests and the simulation replace. A zero field selects the real one.
type Seams struct {
	FS vfs.FS // for the pinset, the tracker and Raft snapshots
	// Raft opens the backend. Its transport must accept only allowed peers.
	Raft func(allowed func(peer.ID) bool) (RaftBackend, error)
	// TuneRaft adjusts the Raft settings, for example to take snapshots more often.
	TuneRaft func(*consensus.Config)
	// TuneTracker adjusts the tracker's settings.
	TuneTracker func(*pintracker.Config)
	// AddBatchBytes is adder.Config.BatchBytes.
	AddBatchBytes int
	// RPC starts serving services and returns the transport to other peers.
	RPC  func(services rpc.Services, roleOf func(peer.ID) rpc.Role) (rpc.Transport, error)
	Node func(wanted contract.Wanted) (Node, error)
	// Embedded replaces what the embedded node runs on. It applies if Node is nil.
	Embedded *nodeseam.Seams
	// Wall is the wall clock, which may be wrong or jump. Durations are not measured with it.
	Wall func() time.Time
	// CommandVersion is the highest supported command version, so that the simulation can mix versions.
	CommandVersion uint32
	// Refuses returns for how long a peer has been refusing connections.
	Refuses func(peer.ID) time.Duration
	// Probe stands in for the cluster swarm's check that a peer responds. It may be nil.
	Probe func(context.Context, peer.ID) error
	// Unresponsive stands in for the cluster swarm's record of unanswered pings. It may be nil.
	Unresponsive func(peer.ID) bool
	// Loss stands in for the cluster swarm's measurement of packet loss. It may be nil.
	Loss func() []api.LinkLoss
	// Addresses returns the addresses at which other peers reach this one, without the /p2p suffix.
	Addresses func() []multiaddr.Multiaddr
	// Listen returns the listener of an HTTP API, by the prefix of its settings, or of the admin socket, "admin".
	// A simulated peer without it serves no HTTP.
	Listen func(name string) net.Listener
}

// simulated reports whether the peer must use no sockets and no files outside FS.
func (s Seams) simulated() bool { return s.FS != nil }

// simulatedSpace returns a function that gives the free and total bytes of Seams.FS, or nil for a real disk.
func (d *Daemon) simulatedSpace() func() (free, total uint64, err error) {
	if !d.opts.Seams.simulated() {
		return nil
	}
	return func() (free, total uint64, err error) {
		usage, err := d.seams.FS.GetDiskUsage(d.opts.Dir)
		return usage.AvailBytes, usage.TotalBytes, err
	}
}

func (s Seams) wall() func() time.Time {
	if s.Wall == nil {
		return time.Now
	}
	return s.Wall
}

// resolveSeams returns the seams with each zero field set to the real dependency.
func (d *Daemon) resolveSeams() Seams {
	o, h, s := d.opts, d.host, d.opts.Seams
	if s.FS == nil {
		s.FS = o.reserve.On(vfs.Default)
	}
	if s.Raft == nil {
		s.Raft = func(allowed func(peer.ID) bool) (RaftBackend, error) { return openRaftBackend(o, h, allowed) }
	}
	if s.RPC == nil {
		s.RPC = func(services rpc.Services, roleOf func(peer.ID) rpc.Role) (rpc.Transport, error) {
			return rpc.Serve(h, services, roleOf)
		}
	}
	if s.Node == nil {
		s.Node = d.openNode
	}
	s.CommandVersion = cmp.Or(s.CommandVersion, state.CommandVersion)
	s.Wall = s.wall()
	if s.Addresses == nil {
		s.Addresses = h.Addrs
	}
	return s
}

func openRaftBackend(o Options, h host.Host, allowed func(peer.ID) bool) (RaftBackend, error) {
	logs, stable, closeStores, err := consensus.OpenStores(filepath.Join(o.Dir, "raft"), o.reserve)
	if err != nil {
		return RaftBackend{}, fmt.Errorf("open the Raft log: %w", err)
	}
	layer, err := libp2ptransport.Listen(h, allowed)
	if err != nil {
		return RaftBackend{}, fmt.Errorf("open the Raft transport: %w", err)
	}
	transport := consensus.NewTransport(consensus.TransportConfig{Layer: layer, Logger: logging.ForRaft(o.Logger)})
	return RaftBackend{Transport: transport, Logs: logs, Stable: stable, Close: closeStores}, nil
}
