package join

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// rejoin starts a peer whose pod was scaled down and up again. If it is still a member, it
// continues; otherwise it joins under a new identity and keeps its blocks. It never bootstraps.
func (e candidate) rejoin(ctx context.Context, dir string, info datadir.ClusterInfo) (datadir.Peer, error) {
	former, err := datadir.Load(dir)
	if err != nil {
		return datadir.Peer{}, err
	}
	e.identity = former.Identity
	if !info.Removed {
		if !e.removed(ctx) {
			return former, nil
		}
		info.Removed = true
		if err := info.Save(dir); err != nil {
			return datadir.Peer{}, err
		}
	}
	if e.identity, err = datadir.Renew(dir); err != nil {
		return datadir.Peer{}, err
	}
	e.logger.Info("this peer left the cluster when its pod was scaled down; it now joins as a new peer and keeps its blocks",
		"was", former.Identity.ID, "is", e.identity.ID)
	entered, err := e.enter(ctx, false)
	if err != nil {
		return datadir.Peer{}, err
	}
	if err := e.cleanUp(dir, info.ID, entered.ID); err != nil {
		return datadir.Peer{}, err
	}
	return datadir.Peer{Dir: dir, Identity: e.identity, Cluster: entered}, entered.Save(dir)
}

// cleanUp removes the archived state after a rejoin of the same cluster. In a different cluster, as
// after the loss of all peers, it keeps the archived pinset and removes the tracker's store.
func (e candidate) cleanUp(dir, was, is string) error {
	former, err := datadir.Former(dir, was)
	if err != nil {
		return err
	}
	if was != is {
		e.logger.Warn("this peer joined a different cluster than the one it left; "+
			"the old pinset is kept, and 'cluster-service state export --dir' reads it",
			"former", former, "cluster", is, "former_cluster", was)
		return os.RemoveAll(filepath.Join(dir, "tracker"))
	}
	for _, path := range former {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}

// removed reports whether some member denies this peer's membership and none confirms it. A denial
// from a member that ran 'cluster-service recover' does not count, because the original cluster may
// still be running without it.
func (e candidate) removed(ctx context.Context) bool {
	h, err := openSwarm(e.identity, e.deployment.Secret.swarmKey(), e.cfg, e.version)
	if err != nil {
		return false // the daemon will report this error
	}
	defer h.Close()
	client, is := rpc.NewClient(rpc.NewTransport(h)), false
	for _, text := range e.deployment.Join {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			continue
		}
		standing, err := e.statusAt(ctx, h, client, addr)
		switch {
		case err != nil:
		case standing.Member:
			return false
		case standing.Recovered.IsZero():
			is = true
		}
	}
	return is
}

func (e candidate) statusAt(ctx context.Context, h host.Host, client *rpc.Client, addr multiaddr.Multiaddr) (api.Standing, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	id, err := e.identify(ctx, h, addr)
	if err != nil {
		return api.Standing{}, err
	}
	return client.Standing(ctx, id)
}
