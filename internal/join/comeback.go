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

// comeBack starts the peer of a pod that was to go and is wanted again. If it is a member
// still, it goes on. If it has left the cluster, or was removed since, it joins as a new
// peer that has the blocks of the old one. It never founds: there is a cluster.
func (e entrance) comeBack(ctx context.Context, dir string, info datadir.ClusterInfo) (datadir.Folder, error) {
	former, err := datadir.Load(dir)
	if err != nil {
		return datadir.Folder{}, err
	}
	e.identity = former.Identity
	if !info.Removed {
		if !e.removed(ctx) {
			return former, nil
		}
		info.Removed = true
		if err := info.Save(dir); err != nil {
			return datadir.Folder{}, err
		}
	}
	if e.identity, err = datadir.Renew(dir); err != nil {
		return datadir.Folder{}, err
	}
	e.logger.Info("this peer left its cluster with its pod, which is wanted again: it joins as a new peer, and keeps its blocks", "was", former.Identity.ID, "is", e.identity.ID)
	entered, err := e.enter(ctx, false)
	if err != nil {
		return datadir.Folder{}, err
	}
	if err := e.settle(dir, info.ID, entered.ID); err != nil {
		return datadir.Folder{}, err
	}
	return datadir.Folder{Dir: dir, Identity: e.identity, Cluster: entered}, entered.Save(dir)
}

// settle clears away what the former peer has left, when the new one is in the same
// cluster. In another one, which may have been founded because all of the first were gone,
// the list of what that one kept stays, and the record of its blocks counts for nothing.
func (e entrance) settle(dir, was, is string) error {
	former, err := datadir.Former(dir, was)
	if err != nil {
		return err
	}
	if was != is {
		e.logger.Warn("this peer has joined another cluster than the one that it left; the pinset of that one is kept, and 'cluster-service state export --dir' reads it",
			"former", former, "cluster", is, "former_cluster", was)
		return os.RemoveAll(filepath.Join(dir, "tracker"))
	}
	for _, path := range former {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}

// removed says whether a member knows that this peer is none, and no other says that it
// is one. The word of one that was recovered does not count: there may be a majority that
// goes on without it.
func (e entrance) removed(ctx context.Context) bool {
	h, err := openSwarm(e.identity, e.deployment.Secret.swarmKey(), e.cfg, e.version)
	if err != nil {
		return false // the peer will say it, too
	}
	defer h.Close()
	client, is := rpc.NewClient(rpc.NewTransport(h)), false
	for _, text := range e.deployment.Join {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			continue
		}
		standing, err := e.standingAt(ctx, h, client, addr)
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

func (e entrance) standingAt(ctx context.Context, h host.Host, client *rpc.Client, addr multiaddr.Multiaddr) (api.Standing, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	id, err := e.meet(ctx, h, addr)
	if err != nil {
		return api.Standing{}, err
	}
	return client.Standing(ctx, id)
}
