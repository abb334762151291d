package remote

import (
	"cmp"
	"context"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/inlinecid"
)

const (
	gcBlockLimit = 5 * time.Second // longest time for which a waiting GC blocks adds and fetches
	gcWaitLimit  = 2 * time.Minute // total wait after which the GC fails
)

// RepoID identifies the repository. The ID is stored in a pin, so it changes when the repository is
// emptied.
func (n *Node) RepoID(context.Context) (string, error) {
	now, err := n.healthy()
	return now.repository, err
}

// GC runs the node's garbage collection. It first waits until this peer has no add or fetch
// running, because in Kubo those and GC block each other.
func (n *Node) GC(ctx context.Context, report func(api.RepoGCKey)) error {
	ctx, done, err := n.begin(ctx, "collect garbage")
	if err != nil {
		return err
	}
	defer done()
	release, err := n.gate.Exclude(ctx, gcBlockLimit, gcWaitLimit)
	if err != nil {
		return withCause(ctx, err)
	}
	defer release()
	if n.config.AfterGC != nil {
		defer n.config.AfterGC()
	}
	type removed struct {
		Key   cid.Cid
		Error string
	}
	failure := "" // the first error reported
	err = stream(ctx, &n.client, "repo/gc", nil, options{"stream-errors": true}, func(out removed) error {
		failure = cmp.Or(failure, out.Error)
		if report != nil {
			report(api.RepoGCKey{Key: api.NewCid(out.Key), Error: out.Error})
		}
		return nil
	})
	if err == nil && failure != "" {
		err = api.Errorf(api.CodeUnavailable, "%s: 'repo/gc': %s", n.name, failure).Because(api.ReasonInternal)
	}
	if err == nil { // check that the node is still up: the stream has no final record and also ends if the node stops
		err = n.quickCall(ctx, "version", nil, nil, nil)
	}
	return withCause(ctx, err)
}

// RepoStat returns the repository's size, limit and block count. It is slow: the node counts every block.
func (n *Node) RepoStat(ctx context.Context) (api.RepoStat, error) {
	ctx, done, err := n.begin(ctx, "read repository statistics")
	if err != nil {
		return api.RepoStat{}, err
	}
	defer done()
	var out struct{ RepoSize, StorageMax, NumObjects uint64 }
	if err := n.call(ctx, "repo/stat", nil, nil, &out); err != nil {
		return api.RepoStat{}, withCause(ctx, err)
	}
	return api.RepoStat{RepoSize: out.RepoSize, StorageMax: out.StorageMax, NumObjects: out.NumObjects}, nil
}

// StorageMax returns the node's Datastore.StorageMax as of the last health check.
func (n *Node) StorageMax() uint64 { return n.lastHealth().capacity }

// RepoSize returns the repository size in bytes as of the last health check.
func (n *Node) RepoSize(context.Context) (uint64, error) {
	now, err := n.healthy()
	return now.used, err
}

// Free returns the bytes left below StorageMax.
func (n *Node) Free(ctx context.Context) (uint64, error) {
	_, done, err := n.begin(ctx, "read available space")
	if err != nil {
		return 0, err
	}
	done()
	now, err := n.healthy()
	return now.capacity - min(now.capacity, now.used), err
}

// Files returns a root that links to the node's MFS, or cid.Undef if MFS is empty.
func (n *Node) Files(ctx context.Context) (cid.Cid, error) {
	ctx, done, err := n.begin(ctx, "read the MFS root")
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	var top struct {
		Hash           string
		CumulativeSize uint64
		Blocks         int
	}
	if err := n.quickCall(ctx, "files/stat", []string{"/"}, nil, &top); err != nil {
		return cid.Undef, withCause(ctx, err)
	}
	root, err := cid.Decode(top.Hash)
	if err != nil || top.Blocks == 0 {
		return cid.Undef, err
	}
	return inlinecid.Directory(n.ID().String(), root, top.CumulativeSize)
}

// FilesChanged signals changes of MFS that were made through this peer.
func (n *Node) FilesChanged() <-chan struct{} { return n.mfsChanged }
