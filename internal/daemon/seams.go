package daemon

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/consensus/libp2ptransport"
	"github.com/holdfast-ipfs/holdfast/internal/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/remote"
	"github.com/holdfast-ipfs/holdfast/pintracker"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Node is a peer's IPFS node: embedded, external or fake.
type Node = contract.Node

// RaftBackend is the transport and the stores that Raft uses.
type Agreement struct {
	Transport raft.Transport
	Logs      raft.LogStore
	Stable    raft.StableStore
	Close     func() error // closes the stores
}

// Seams are the dependencies that tests and the simulation replace. A zero field selects the real one.
type Seams struct {
	FS vfs.FS // for the pinset, the tracker and Raft snapshots
	// Raft opens the backend. Its transport must accept only allowed peers.
	Agreement func(allowed func(peer.ID) bool) (Agreement, error)
	// TuneRaft adjusts the Raft settings, for example to take snapshots more often.
	Pace func(*consensus.Config)
	// TuneTracker adjusts the tracker's settings.
	TrackerPace func(*pintracker.Config)
	// RPC starts serving services and returns the transport to other peers.
	RPC  func(services rpc.Services, roleOf func(peer.ID) rpc.Role) (rpc.Transport, error)
	Node func(wanted contract.Wanted) (Node, error)
	// Wall is the wall clock, which may be wrong or jump. Durations are not measured with it.
	Wall func() time.Time
	// CommandVersion is the highest supported command version, so that the simulation can mix versions.
	CommandVersion uint32
	// Refuses returns for how long a peer has been refusing connections.
	Refuses func(peer.ID) time.Duration
	// Addresses returns the cluster host's addresses, without /p2p.
	Addresses func() []multiaddr.Multiaddr
}

// simulated reports whether the peer must use no sockets and no files outside FS.
func (s Seams) simulated() bool { return s.FS != nil }

// realSeams fills in what is not replaced.
func (o Options) realSeams(h host.Host, connections int, others func() blocktransfer.Lenders, collects collecting) Seams {
	s := o.Seams
	if s.FS == nil {
		s.FS = o.reserve.On(vfs.Default)
	}
	if s.Agreement == nil {
		s.Agreement = func(allowed func(peer.ID) bool) (Agreement, error) { return openRaftBackend(o, h, allowed) }
	}
	if s.RPC == nil {
		s.RPC = func(services rpc.Services, roleOf func(peer.ID) rpc.Role) (rpc.Transport, error) {
			return rpc.Serve(h, services, roleOf)
		}
	}
	if s.Node == nil {
		s.Node = func(contract.Wanted) (Node, error) {
			if o.Config.IPFSNode != "" {
				return reachNode(o, func() contract.Reading { return others().Reading() }, collects.current)
			}
			return openNode(o, connections, others, collects)
		}
	}
	if s.CommandVersion == 0 {
		s.CommandVersion = state.CommandVersion
	}
	if s.Wall == nil {
		s.Wall = time.Now
	}
	if s.Addresses == nil {
		s.Addresses = h.Addrs
	}
	return s
}

func openRaftBackend(o Options, h host.Host, allowed func(peer.ID) bool) (Agreement, error) {
	logs, stable, closeStores, err := consensus.OpenStores(filepath.Join(o.Dir, "raft"), o.reserve)
	if err != nil {
		return Agreement{}, fmt.Errorf("open the Raft log: %w", err)
	}
	layer, err := libp2ptransport.Listen(h, allowed)
	if err != nil {
		return Agreement{}, fmt.Errorf("open the Raft transport: %w", err)
	}
	transport := consensus.NewTransport(consensus.TransportConfig{Layer: layer, Logger: ForRaft(o.Logger)})
	return Agreement{Transport: transport, Logs: logs, Stable: stable, Close: closeStores}, nil
}

// reachNode is the way to a node that runs elsewhere.
func reachNode(o Options, elsewhere func() contract.Reading, current func(context.Context) error) (Node, error) {
	c, err := externalNodeConfig(o.Config, o.Identity.ID)
	if err != nil {
		return nil, err
	}
	c.Elsewhere, c.Current = elsewhere, current
	return remote.New(c, o.Logger.With("part", "node"))
}

func externalNodeConfig(c config.Config, owner peer.ID) (remote.Config, error) {
	at, err := c.NodeURL()
	if err != nil {
		return remote.Config{}, api.Errorf(api.CodeInvalid, "ipfs.node: %w", err)
	}
	return remote.Config{URL: at, Authorization: string(c.IPFSNodeAuth), Owner: owner, Origins: proxyOrigins(c)}, nil
}

// ProbeNode checks that a new peer can use the external IPFS node in its settings, and returns the
// node's ID and version. owner is the peer's ID, if it already has one.
func ProbeNode(ctx context.Context, c config.Config, owner peer.ID) (id peer.ID, version string, err error) {
	at, err := externalNodeConfig(c, owner)
	if err != nil {
		return "", "", err
	}
	return remote.Probe(ctx, at)
}

func openNode(o Options, connections int, others func() blocktransfer.Lenders, collects collecting) (Node, error) {
	c := o.Config
	admit := make([]peer.ID, 0, len(c.IPFSAdmit))
	for _, text := range c.IPFSAdmit {
		id, err := peer.Decode(text)
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "ipfs.admit: %q: %w", text, err)
		}
		admit = append(admit, id)
	}
	repository, err := o.repository()
	if err != nil {
		return nil, err
	}
	denied, err := openDenylists(c.GatewayDenylists, repository, o.Logger.With("part", "denylists"))
	if err != nil {
		return nil, err
	}
	network := c.Network()
	return node.New(node.Config{
		Dir:         repository,
		SwarmListen: c.IPFSSwarm,
		Announce:    c.IPFSAnnounce,
		Public:      c.IPFSPublic,
		Provide:     node.Provide(c.IPFSProvide), ProvideInterval: c.ProvideInterval,
		Private:    !c.IPFSPublic && node.InPrivateSwarm(repository),
		Admit:      admit,
		Origins:    proxyOrigins(c),
		RPCAt:      withFixedPorts(c.ProxyListen),
		GatewayAt:  withFixedPorts(c.IPFSGatewayListen),
		StorageMax: uint64(c.IPFSStorageMax),
		Aside:      o.reserve.Missing,
		Wanted:     collects.watch,
		Turn:       collects.turn,
		Lend: func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			return others().OfNode(ctx, node, wanted)
		},
		FetchRate: uint64(c.FetchBytes),
		PinMost:   uint64(c.PinMost),

		Bootstrap:          network.Bootstrap,
		NoDefaultBootstrap: true,
		Peering:            network.Peering,
		DelegatedRouters:   network.DelegatedRouters,
		HTTPRetrieval:      network.HTTPRetrieval,
		DNSResolvers:       network.DNSResolvers,

		Mount:           c.IPFSMount,
		MountAllowOther: c.MountAllowOther,

		GatewayFetch:   c.GatewayFetch,
		GatewayDomains: c.GatewayDomains,
		Denied:         denied,
		MaxConnections: connections,
	}, o.Logger.With("part", "node"))
}

// repository returns the path of the IPFS repository. A repository named by ipfs.repo is created
// only for a new peer; later, an unmounted disk would silently become an empty repository.
func (o Options) repository() (string, error) {
	path := o.Config.Repository(o.Dir)
	if o.Config.IPFSRepo == "" {
		return path, nil
	}
	tracker := filepath.Join(o.Dir, "tracker")
	if _, err := os.Stat(tracker); err != nil {
		return path, nil
	}
	if _, err := os.Stat(filepath.Join(path, "config")); errors.Is(err, os.ErrNotExist) {
		return "", api.Errorf(api.CodeNotFound, "the IPFS repository %s (ipfs.repo) is missing: is its disk mounted? "+
			"To continue with an empty one and fetch every pin again, remove %s", path, tracker)
	}
	return path, nil
}
