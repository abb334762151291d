package daemon

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/adopt"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/remote"
)

// openNode returns the external IPFS node if one is configured, and otherwise the embedded one.
func (d *Daemon) openNode(contract.Wanted) (Node, error) {
	if d.opts.Config.IPFSNode == "" {
		return d.openEmbeddedNode(d.blockSources)
	}
	c, err := externalNodeConfig(d.opts.Config, d.ID())
	if err != nil {
		return nil, err
	}
	c.Elsewhere = d.ReadMembers
	c.Current = d.gc.CheckExternal
	c.AfterGC = d.readCache.Clear
	d.openDownloadDenylists()
	rules := denyrules.NewChecker(d.state)
	d.denied, c.Denied = d.denied.With(rules), c.Denied.With(rules)
	return remote.New(c, d.opts.Logger.With("part", "node"))
}

func (d *Daemon) openEmbeddedNode(sources func() blocktransfer.Peers) (Node, error) {
	o, c, network := d.opts, d.opts.Config, d.opts.Config.Network()
	admit, err := admittedNodes(c)
	if err != nil {
		return nil, err
	}
	repository, err := o.repository()
	if err != nil {
		return nil, err
	}
	if err := d.openNodeDenylists(repository); err != nil {
		return nil, err
	}
	return node.New(node.Config{
		Dir:             repository,
		SwarmListen:     c.IPFSSwarm,
		Announce:        c.IPFSAnnounce,
		Public:          c.IPFSPublic,
		Provide:         node.Provide(c.IPFSProvide),
		ProvideInterval: c.ProvideInterval,
		Private:         !c.IPFSPublic && node.InPrivateSwarm(repository),
		Admit:           admit,
		Origins:         proxyOrigins(c),
		RPCAt:           withFixedPorts(c.ProxyListen),
		GatewayAt:       withFixedPorts(c.IPFSGatewayListen),
		Disks:           c.IPFSDisks,
		StorageMax:      uint64(c.IPFSStorageMax),
		Aside:           o.reserve.Missing,
		Wanted:          d.gc.Roots,
		AfterGC:         d.readCache.Clear,
		Turn:            func(ctx context.Context, urgent bool) func() { return d.cluster.Turn(ctx, urgent) },
		Lend: func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			return sources().FromNode(ctx, node, wanted)
		},
		Cluster:            d.nodeCluster(sources),
		Elsewhere:          func() contract.Reading { return readSessions(sources())() },
		Relay:              d.shardIndex,
		Sharded:            d.isShardedRoot,
		Receivers:          d.receivingNodes,
		FetchStateOf:       fetchStates(sources),
		FetchRate:          uint64(c.FetchBytes),
		PinMost:            uint64(c.PinMost),
		Bootstrap:          network.Bootstrap,
		NoDefaultBootstrap: true,
		Peering:            network.Peering,
		DelegatedRouters:   network.DelegatedRouters,
		HTTPRetrieval:      network.HTTPRetrieval,
		DNSResolvers:       network.DNSResolvers,
		Mount:              c.IPFSMount,
		MountAllowOther:    c.MountAllowOther,
		GatewayFetch:       c.GatewayFetch,
		GatewayTrustless:   c.GatewayTrustless,
		GatewayRouting:     d.routingAPI(),
		GatewayDomains:     c.GatewayDomains,
		Wall:               d.now,
		Denied:             d.denied,
		MaxConnections:     d.fds.IPFS,
	}, o.Logger.With("part", "node"))
}

// logPublic says so if the peer is public. It must follow loadSettings, because the routers may be the cluster's.
func (d *Daemon) logPublic() {
	if c := d.settings.Combined().Config; c.IPFSPublic && c.IPFSNode == "" {
		d.logger.Info(netconf.PublicNotice(c.IPFSSwarm, c.Network().DelegatedRouters))
	}
}

func (d *Daemon) nodeCluster(sources func() blocktransfer.Peers) nodeseam.Cluster {
	network := d.opts.Config.IPFSNetwork
	return nodeseam.Cluster{
		Allocated:        d.gc.Allocated,
		Announce:         d.opts.Config.ClusterAnnounce,
		Health:           d.health.Peers,
		Down:             func(node peer.ID) bool { return sources().ByNode(node) == "" },
		SearchAtLeader:   d.searchAtLeader,
		Gateways:         sourceGatewaysOf(d.opts.Config),
		HTTPNetworks:     network.HTTPRanges(),
		Swarm:            nodeseam.Swarm{AppendAnnounce: network.AppendAnnounce, FilterPrivate: network.FilterPrivate, NoPortMapping: !network.PortMapping},
		PacksSmallBlocks: func() bool { return d.state.Version() >= api.PromisesSince },
		ConvertRepo:      convertsRepo(d.opts.Config),
		Seams:            d.seams.Embedded,
		Local:            &d.localNode,
	}
}

// convertsRepo returns ipfs.convert_repo, which is not an exported field.
func convertsRepo(c config.Config) bool {
	return slices.ContainsFunc(config.Effective{Config: c}.Lines(), func(line config.Line) bool {
		return line.Key == "ipfs.convert_repo" && line.Value == true
	})
}

func (d *Daemon) openNodeDenylists(repository string) error {
	denied, err := openDenylists(d.opts.Config.GatewayDenylists, repository, d.opts.Logger.With("part", "denylists"))
	if err == nil {
		d.denied = denied.With(denyrules.NewChecker(d.state))
	}
	return err
}

func admittedNodes(c config.Config) ([]peer.ID, error) {
	admit := make([]peer.ID, 0, len(c.IPFSAdmit))
	for _, text := range c.IPFSAdmit {
		id, err := peer.Decode(text)
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "ipfs.admit: %q is not a peer ID: %w", text, err)
		}
		admit = append(admit, id)
	}
	return admit, nil
}

func externalNodeConfig(c config.Config, owner peer.ID) (remote.Config, error) {
	at, err := c.NodeURL()
	if err != nil {
		return remote.Config{}, api.Errorf(api.CodeInvalid, "invalid setting ipfs.node: %w", err)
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

// openDenylists returns the configured denylists, or nil if there are none. It warns about lists in
// the IPFS repository that are not configured, because Kubo would have used them.
func openDenylists(paths []string, repository string, logger *slog.Logger) (*denylist.Lists, error) {
	own := filepath.Join(repository, adopt.DenylistDir)
	used := slices.ContainsFunc(paths, func(p string) bool { return strings.HasPrefix(filepath.Clean(p), own) })
	if files, _ := denylist.Files(own); len(files) > 0 && !used {
		logger.Warn("the IPFS repository has denylists that are not in use; add their directory to ipfs.gateway_denylists", "dir", own)
	}
	if len(paths) == 0 {
		return nil, nil
	}
	lists, err := denylist.Open(paths, logger)
	if err != nil {
		return nil, fmt.Errorf("load the lists in ipfs.gateway_denylists: %w", err)
	}
	return lists, nil
}

// proxyOrigins returns the CORS origins of the IPFS API proxy: the configured ones and, as in Kubo,
// localhost on the proxy's own ports.
func proxyOrigins(c config.Config) []string {
	out := slices.Clone(c.ProxyOrigins)
	for _, text := range c.ProxyListen {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			continue // reported by config.Validate
		}
		port, err := addr.ValueForProtocol(multiaddr.P_TCP)
		if err != nil {
			continue // a Unix socket, which browsers cannot reach
		}
		for _, host := range []string{"127.0.0.1", "[::1]", "localhost"} {
			out = append(out, "http://"+host+":"+port, "https://"+host+":"+port)
		}
	}
	return out
}

// withFixedPorts returns the addresses whose port is not 0.
func withFixedPorts(addresses []string) []string {
	return slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return strings.HasSuffix(a, "/tcp/0") })
}
