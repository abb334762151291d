package asking

import (
	"context"
	"log/slog"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
)

// RepoNode gives statistics of this peer's IPFS repository.
type RepoNode interface {
	RepoStat(ctx context.Context) (api.RepoStat, error) // counts every block
}

// RepoRemote fetches the repository statistics of another peer.
type RepoRemote interface {
	RepoStat(ctx context.Context, to peer.ID) (api.RepoStat, error)
}

// Repos sums the repository statistics of the members.
type Repos struct {
	cfg    Config
	node   RepoNode
	remote RepoRemote
	peers  *peers.Peers
	logger *slog.Logger
}

// NewRepos returns the service that sums the IPFS repository statistics of the members.
func NewRepos(cfg Config, node RepoNode, remote RepoRemote, others *peers.Peers, logger *slog.Logger) *Repos {
	return &Repos{cfg: cfg, node: node, remote: remote, peers: others, logger: logger}
}

// RepoStat queries all members and sums their repository statistics. Unreachable members are omitted.
func (c *Repos) RepoStat(ctx context.Context) (api.RepoStat, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	var mu sync.Mutex
	var total api.RepoStat
	var wg sync.WaitGroup
	for _, member := range c.peers.Members() {
		wg.Go(func() {
			var stat api.RepoStat
			call := func() (err error) {
				stat, err = c.remote.RepoStat(ctx, member)
				return err
			}
			var err error
			if member == c.cfg.Self {
				stat, err = c.node.RepoStat(ctx)
			} else {
				err = c.peers.Ask(ctx, member, call)
			}
			if err != nil {
				c.logger.Warn("repository totals omit a peer that did not answer", "peer", member, "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			total.RepoSize += stat.RepoSize
			total.StorageMax += stat.StorageMax
			total.NumObjects += stat.NumObjects
		})
	}
	wg.Wait()
	return total, nil
}

// RepoSizes sums the repository sizes from the members' last reports. Lost members are omitted.
func (c *Repos) RepoSizes(context.Context) api.RepoStat {
	var total api.RepoStat
	for _, member := range c.peers.Members() {
		if view, known := c.peers.View(member); known && !view.State.Lost() {
			total.RepoSize += view.Report.RepoBytes
			total.StorageMax += view.Report.RepoBytes + view.Report.FreeBytes
		}
	}
	return total
}

// LocalRepoStat returns the statistics of this peer's IPFS repository.
func (c *Repos) LocalRepoStat(ctx context.Context) (api.RepoStat, error) {
	return c.node.RepoStat(ctx)
}
