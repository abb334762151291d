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
	gcPatience = 5 * time.Second // keeps adds and fetches waiting at most so long at a time
	gcLimit    = 2 * time.Minute // then the collection is given up
)

// repository is where the node keeps its blocks.
type repository struct {
	*link
	changed chan struct{} // of the tree of files; has room for one
}

// RepoID names the repository: it goes with the pins when that is emptied.
func (r *repository) RepoID(context.Context) (string, error) {
	now, err := r.reached()
	return now.repository, err
}

// GC has the node remove what nothing keeps. It begins when no add and no fetch of this
// peer's is at work, as those would wait for it, and it for them.
func (r *repository) GC(ctx context.Context, report func(api.RepoGCKey)) error {
	ctx, done, err := r.begin(ctx, "collect garbage")
	if err != nil {
		return err
	}
	defer done()
	release, err := r.gate.Exclude(ctx, gcPatience, gcLimit)
	if err != nil {
		return ended(ctx, err)
	}
	defer release()
	type removed struct {
		Key   cid.Cid
		Error string
	}
	failure := "" // the first one
	err = each(ctx, &r.client, "repo/gc", nil, options{"stream-errors": true}, func(out removed) error {
		failure = cmp.Or(failure, out.Error)
		if report != nil {
			report(api.RepoGCKey{Key: api.NewCid(out.Key), Error: out.Error})
		}
		return nil
	})
	if err == nil && failure != "" {
		err = api.Errorf(api.CodeUnavailable, "%s: 'repo/gc': %s", r.name, failure).Because(api.ReasonInternal)
	}
	if err == nil { // the stream has no final record: it also ends when the node stops
		err = r.ask(ctx, "version", nil, nil, nil)
	}
	return ended(ctx, err)
}

// RepoStat is the size of the repository. It counts every block.
func (r *repository) RepoStat(ctx context.Context) (api.RepoStat, error) {
	ctx, done, err := r.begin(ctx, "repository statistics")
	if err != nil {
		return api.RepoStat{}, err
	}
	defer done()
	var out struct{ RepoSize, StorageMax, NumObjects uint64 }
	if err := r.call(ctx, "repo/stat", nil, nil, &out); err != nil {
		return api.RepoStat{}, ended(ctx, err)
	}
	return api.RepoStat{RepoSize: out.RepoSize, StorageMax: out.StorageMax, NumObjects: out.NumObjects}, nil
}

// StorageMax is the node's Datastore.StorageMax when it was last asked.
func (r *repository) StorageMax() uint64 { return r.now().most }

// RepoSize is how many bytes the repository took when the node was last asked.
func (r *repository) RepoSize(context.Context) (uint64, error) {
	now, err := r.reached()
	return now.used, err
}

// Free is how much is left of what the repository may take.
func (r *repository) Free(ctx context.Context) (uint64, error) {
	_, done, err := r.begin(ctx, "ask for free space")
	if err != nil {
		return 0, err
	}
	done()
	now, err := r.reached()
	return now.most - min(now.most, now.used), err
}

// Files is a root that leads to the node's tree of files; undefined: it is empty.
func (r *repository) Files(ctx context.Context) (cid.Cid, error) {
	ctx, done, err := r.begin(ctx, "read the tree of files")
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	var top struct {
		Hash           string
		CumulativeSize uint64
		Blocks         int
	}
	if err := r.ask(ctx, "files/stat", []string{"/"}, nil, &top); err != nil {
		return cid.Undef, ended(ctx, err)
	}
	root, err := cid.Decode(top.Hash)
	if err != nil || top.Blocks == 0 {
		return cid.Undef, err
	}
	return inlinecid.Folder(r.ID().String(), root, top.CumulativeSize)
}

// FilesChanged receives after the tree was changed through this peer.
func (r *repository) FilesChanged() <-chan struct{} { return r.changed }

func (r *repository) touched() {
	select {
	case r.changed <- struct{}{}:
	default:
	}
}
