package dev

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

const (
	PortStep  = 10            // distance between the ports of consecutive peers
	MaxPeers  = 9             // the largest cluster whose ports do not overlap
	maxShift  = 56_000        // keeps all ports below 65536
	nextShift = 10 * PortStep // the increase of --shift to suggest when ports are taken; clears those of all peers
	tokenTTL  = 10 * time.Minute
)

// Options configure a development cluster.
type Options struct {
	Peers       int      // 1 to MaxPeers
	Dir         string   // holds one data directory per peer
	Public      bool     // connect the IPFS nodes to the public network
	Gateway     bool     // give each peer an HTTP gateway
	Shift       int      // added to every port
	Add         []string // files and directories to store before the cluster counts as ready
	Version     api.Version
	Logger      *slog.Logger
	Environment func(string) (string, bool) // looks up the environment variables with settings for all peers

	// For benchmarks.
	commandVersion uint32 // see daemon.Seams
	allFiles       bool   // each peer budgets connections as if it had the process's open file limit to itself
}

// Peer describes a running peer. Addresses are multiaddrs.
type Peer struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Dir     string `json:"dir"`
	REST    string `json:"rest"`
	Proxy   string `json:"proxy"`
	Pinsvc  string `json:"pinning_service"`
	Cluster string `json:"cluster"`
	Swarm   string `json:"ipfs_swarm"`
	// Dashboard is a URL, or empty if the dashboard is turned off.
	Dashboard string `json:"dashboard,omitempty"`
	// Gateway is a URL, or empty if the peer has no gateway.
	Gateway string `json:"gateway,omitempty"`
}

// Cluster is a set of peers in one process.
type Cluster struct {
	opts  Options
	peers []Peer
	cfgs  []config.Config
	added []Added
}

// New validates opts; Run starts the peers.
func New(opts Options) (*Cluster, error) {
	if opts.Peers < 1 || opts.Peers > MaxPeers {
		return nil, fmt.Errorf("--peers %d: give a number from 1 to %d", opts.Peers, MaxPeers)
	}
	if opts.Shift < 0 || opts.Shift > maxShift {
		return nil, fmt.Errorf("--shift %d: give a number from 0 to %d", opts.Shift, maxShift)
	}
	for _, path := range opts.Add {
		if err := checkAddable(path, opts.Dir); err != nil {
			return nil, fmt.Errorf("--add %s: %w", path, err)
		}
	}
	c := &Cluster{opts: opts}
	for k := range opts.Peers {
		cfg, err := c.settings(k)
		if err != nil {
			return nil, err
		}
		c.cfgs = append(c.cfgs, cfg)
		c.peers = append(c.peers, Peer{Name: cfg.PeerName, Dir: filepath.Join(opts.Dir, cfg.PeerName), REST: cfg.RESTListen[0],
			Proxy: cfg.ProxyListen[0], Pinsvc: cfg.PinsvcListen[0], Cluster: cfg.ClusterListen[0], Swarm: cfg.IPFSSwarm[0], Dashboard: dashboardURL(cfg)})
	}
	return c, nil
}

func dashboardURL(cfg config.Config) string {
	if !cfg.Dashboard {
		return ""
	}
	return scheme(cfg, "restapi") + "://127.0.0.1:" + path.Base(cfg.RESTListen[0]) + "/ui/"
}

// scheme returns the URL scheme of a listener.
func scheme(cfg config.Config, listener string) string {
	if cfg.TLSCert != "" && cfg.ServesTLS(listener) {
		return "https"
	}
	return "http"
}

// settings returns the configuration of peer k, which listens on loopback only.
func (c *Cluster) settings(k int) (config.Config, error) {
	effective, err := config.Load("", c.opts.Environment, nil)
	if err != nil {
		return config.Config{}, err
	}
	if c.opts.Gateway { // unless ipfs.gateway_auth is set, it is as closed as the APIs
		effective.SetGatewayDefault(config.GatewayRestricted, "")
	}
	cfg := effective.Config
	at := func(port int) []string {
		return []string{fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", port+PortStep*k+c.opts.Shift)}
	}
	cfg.PeerName = fmt.Sprintf("peer%d", k)
	cfg.RESTListen, cfg.ProxyListen, cfg.ClusterListen, cfg.PinsvcListen = at(9094), at(9095), at(9096), at(9097)
	cfg.IPFSSwarm, cfg.IPFSPublic = at(4001), c.opts.Public
	cfg.ClusterAnnounce, cfg.IPFSAnnounce, cfg.IPFSGatewayListen = nil, nil, nil
	cfg.DiskReserve = 0 // do not reserve space on a developer's disk
	return cfg, nil
}

// Run starts the peers, joins them into one cluster, stores Options.Add, calls ready, and runs until ctx is done
// or a peer fails. A removed peer keeps running.
func (c *Cluster) Run(ctx context.Context, ready func([]Peer)) error {
	if err := c.checkPorts(); err != nil {
		return err
	}
	if err := c.addGateways(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var running sync.WaitGroup
	defer running.Wait()
	var mu sync.Mutex
	var problems []error
	run := func(d *daemon.Daemon, of Peer) {
		running.Go(func() {
			err := d.Run(ctx)
			if err == nil {
				return
			}
			mu.Lock()
			problems = append(problems, fmt.Errorf("%s: %w", of.Name, err))
			mu.Unlock()
			cancel(err)
		})
	}
	err := c.start(ctx, run)
	if err == nil {
		ready(c.peers)
		<-ctx.Done()
	}
	cancel(err)
	running.Wait()
	if len(problems) > 0 {
		return errors.Join(problems...)
	}
	if err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// checkPorts reports ports that are in use, typically by a local IPFS node.
func (c *Cluster) checkPorts() error {
	var taken []string
	for _, p := range c.peers {
		for _, text := range []string{p.REST, p.Proxy, p.Pinsvc, p.Cluster, p.Swarm} {
			addr, err := multiaddr.NewMultiaddr(text)
			if err != nil {
				return err
			}
			l, err := manet.Listen(addr)
			if err != nil {
				taken = append(taken, path.Base(text))
				continue
			}
			if err := l.Close(); err != nil {
				return err
			}
		}
	}
	if len(taken) == 0 {
		return nil
	}
	return fmt.Errorf("cannot listen on port %s of 127.0.0.1: it is in use, perhaps by an IPFS node (4001) or other peers; "+
		"stop that program, or run 'cluster-service dev --shift %d' to add %d to each port",
		strings.Join(taken, ", "), c.opts.Shift+nextShift, c.opts.Shift+nextShift)
}

// start starts the peers and stores Options.Add. The first must be ready before others can join.
func (c *Cluster) start(ctx context.Context, run func(*daemon.Daemon, Peer)) error {
	var first *daemon.Daemon
	daemons := make([]*daemon.Daemon, 0, len(c.peers))
	for k := range c.peers {
		d, err := c.open(ctx, k, first)
		if err != nil {
			return err
		}
		c.peers[k].ID = d.ID().String()
		daemons = append(daemons, d)
		run(d, c.peers[k])
		if k == 0 {
			first = d
		}
		if k == 0 && c.needsJoin() {
			if err := wait(ctx, d.Ready()); err != nil {
				return err
			}
		}
	}
	if err := c.waitReady(ctx, daemons); err != nil {
		return err
	}
	return c.addAll(ctx, first)
}

func wait(ctx context.Context, ready <-chan struct{}) error {
	select {
	case <-ready:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// needsJoin reports whether any peer but the first has no cluster yet.
func (c *Cluster) needsJoin() bool {
	for _, p := range c.peers[1:] {
		if _, err := datadir.LoadClusterInfo(p.Dir); errors.Is(err, os.ErrNotExist) {
			return true
		}
	}
	return false
}

// open builds peer k, first bootstrapping or joining the cluster if necessary.
func (c *Cluster) open(ctx context.Context, k int, first *daemon.Daemon) (*daemon.Daemon, error) {
	dir := c.peers[k].Dir
	_, err := datadir.LoadClusterInfo(dir)
	switch {
	case err == nil:
	case !errors.Is(err, os.ErrNotExist):
		return nil, err
	case first == nil:
		if _, err := datadir.Bootstrap(dir); err != nil {
			return nil, err
		}
	default:
		if err := c.join(ctx, k, first); err != nil {
			return nil, fmt.Errorf("%s: %w", c.peers[k].Name, err)
		}
	}
	loaded, err := datadir.Load(dir)
	if err != nil {
		return nil, err
	}
	sharing := len(c.peers)
	if c.opts.allFiles {
		sharing = 1
	}
	return daemon.New(daemon.Options{Peer: loaded, Config: c.cfgs[k], Seams: daemon.Seams{CommandVersion: c.opts.commandVersion},
		Peers: sharing, Version: c.opts.Version, Logger: c.opts.Logger})
}

func (c *Cluster) join(ctx context.Context, k int, first *daemon.Daemon) error {
	identity, err := datadir.EnsureIdentity(c.peers[k].Dir)
	if err != nil {
		return err
	}
	answer, err := first.CreateToken(ctx, tokenTTL)
	if err != nil {
		return err
	}
	token, err := join.ParseToken(answer.Token)
	if err != nil {
		return err
	}
	return join.ByToken(ctx, c.peers[k].Dir, token, identity, c.cfgs[k], c.opts.Version)
}

// waitReady waits until every peer serves requests and the first sees them all as members that are
// up. A peer reports to the leader before its APIs open, so both checks are needed.
func (c *Cluster) waitReady(ctx context.Context, daemons []*daemon.Daemon) error {
	for _, d := range daemons {
		if err := wait(ctx, d.Ready()); err != nil {
			return err
		}
	}
	want := make([]peer.ID, 0, len(c.peers))
	for _, p := range c.peers {
		id, err := api.DecodePeer(p.ID)
		if err != nil {
			return err
		}
		want = append(want, id)
	}
	return daemons[0].WaitMembers(ctx, want)
}
