package daemon

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/node"
)

const (
	diskListTimeout   = 3 * time.Second
	diskChangeTimeout = 20 * time.Second // it may wait for a disk that hangs
	maxDiskCalls      = 64               // at a time
)

func (d *Daemon) diskOperations() []operation.Binding {
	return []operation.Binding{ops.Disks.Bind(func(ctx context.Context, req api.DiskRequest) ([]api.PeerDisks, error) {
		if req.Peer == "" {
			return d.allDisks(ctx), nil
		}
		if req.Peer != d.ID() && !slices.Contains(d.members(), req.Peer) {
			return nil, api.Errorf(api.CodeNotFound, "%s is not a member of this cluster; 'cluster-ctl peers ls' lists them", req.Peer)
		}
		one, err := d.disksOf(ctx, req)
		return []api.PeerDisks{one}, err
	})}
}

// allDisks returns the disks of every member, sorted by peer name.
func (d *Daemon) allDisks(ctx context.Context) []api.PeerDisks {
	others := slices.DeleteFunc(d.members(), func(id peer.ID) bool { return id == d.ID() })
	all := make([]api.PeerDisks, len(others)+1)
	var calls errgroup.Group
	calls.SetLimit(maxDiskCalls)
	for i, id := range append(others, d.ID()) {
		calls.Go(func() (err error) {
			if all[i], err = d.disksOf(ctx, api.DiskRequest{Peer: id}); err != nil {
				all[i].Error = err.Error()
			}
			return nil
		})
	}
	_ = calls.Wait() // always nil
	slices.SortFunc(all, func(a, b api.PeerDisks) int {
		return cmp.Or(cmp.Compare(a.PeerName, b.PeerName), cmp.Compare(a.Peer, b.Peer))
	})
	return all
}

// disksOf applies req on req.Peer. The result names the peer even if there is an error.
func (d *Daemon) disksOf(ctx context.Context, req api.DiskRequest) (out api.PeerDisks, err error) {
	timeout := diskListTimeout
	if req.Retire || req.Use {
		timeout = diskChangeTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	member, _, _ := d.state.Member(req.Peer) // without a name, the ID is shown
	out = api.PeerDisks{Peer: req.Peer, PeerName: member.Name}
	if req.Peer == d.ID() {
		out.Disks, err = d.controlDisks(ctx, req)
	} else {
		out.Disks, err = d.remote.Disks(ctx, req.Peer, req)
	}
	out.Disks = append([]api.Disk{}, out.Disks...) // not null in JSON
	return out, err
}

// controlDisks applies req to this peer and returns its disks.
func (d *Daemon) controlDisks(ctx context.Context, req api.DiskRequest) ([]api.Disk, error) {
	embedded, ok := d.node.(*node.Node)
	switch {
	case !req.Retire && !req.Use:
	case !ok:
		return nil, api.Errorf(api.CodeUnsupported, "this peer's IPFS node is external (ipfs.node) and manages its own disks")
	default:
		if err := embedded.ChangeDisk(ctx, req); err != nil {
			return nil, err
		}
		d.logger.Info("a disk was changed by request", "path", req.Path, "retire", req.Retire, "force", req.Force, "use", req.Use)
		if req.Use {
			d.tracker.Resume()
		}
	}
	return nodeDisks(d.node), nil
}

func nodeDisks(n Node) []api.Disk {
	if embedded, ok := n.(*node.Node); ok {
		return embedded.Disks()
	}
	return nil
}
