package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// A tree that changes is pinned when nothing has come for settleTime, and while
	// it goes on changing every busyTime: each time costs a write to the log, and
	// its holders a walk.
	settleTime = 2 * time.Second
	busyTime   = 15 * time.Second
	// fetchLook is how long after a change is looked whether the holders have the
	// new tree, so that the one before can go; then more and more seldom, up to
	// slowLook.
	fetchLook = 5 * time.Second
	slowLook  = time.Minute
	// idleLook is how often a tree that was not changed is looked at: somebody may
	// have unpinned it.
	idleLook = 10 * time.Minute
	// maxTrees is how many trees Register lets accumulate before it unpins superseded ones.
	maxTrees = 8
)

// Node has the tree.
type Node interface {
	// Files is a root that leads to all files of the tree, and that no other node
	// has; undefined: there are none.
	Files(ctx context.Context) (cid.Cid, error)
	// FilesChanged receives after the tree was changed.
	FilesChanged() <-chan struct{}
	// RepoID names the repository that the tree is in: a new one has an empty tree.
	RepoID(ctx context.Context) (string, error)
}

// Cluster has the pins.
type Cluster interface {
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
}

// Config of a keeper.
type Config struct {
	Self peer.ID
	Name string // of the peer
	Off  bool   // lets go of the tree, if it was kept before
}

// Keeper makes the pinset hold the newest tree of its peer's node. It remembers
// nothing but what it said: it compares the tree with the pins that the pinset has for
// it, so that a crash or a change of leaders at any moment only delays it.
type Keeper struct {
	cfg     Config
	node    Node
	cluster Cluster
	logger  *slog.Logger
	busy    chan struct{}    // held while the tree is compared with its pins
	told    map[cid.Cid]bool // of trees of other repositories; guarded by busy
}

// New returns a keeper; it starts nothing.
func New(cfg Config, node Node, cluster Cluster, logger *slog.Logger) *Keeper {
	return &Keeper{cfg: cfg, node: node, cluster: cluster, logger: logger, busy: make(chan struct{}, 1), told: map[cid.Cid]bool{}}
}

// Run keeps the tree pinned until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	for wait := fetchLook; ; {
		waiting, err := k.keep(ctx, 0)
		if err != nil && ctx.Err() == nil {
			k.logger.Info("the cluster does not keep the newest tree of files of this peer yet", "err", err)
		}
		wait = min(2*wait, slowLook)
		if !waiting && err == nil {
			wait = idleLook
		}
		select {
		case <-k.node.FilesChanged():
			k.settle(ctx)
			wait = fetchLook
		case <-time.After(wait):
		case <-ctx.Done():
			return nil
		}
	}
}

// Register returns once the cluster has accepted a pin of the tree as it is now. From then on no GC
// removes what the tree links to (INV-LINKED). It does nothing if the Keeper is off.
func (k *Keeper) Register(ctx context.Context) error {
	if k.cfg.Off {
		return nil
	}
	_, err := k.keep(ctx, maxTrees)
	if errors.As(err, &clearError{}) {
		return nil // the tree is pinned, and Run unpins the others later
	}
	return err
}

// clearError is a failure to unpin former trees.
type clearError struct{ error }

// settle waits until the tree does not change for a moment.
func (k *Keeper) settle(ctx context.Context) {
	busy := time.NewTimer(busyTime)
	defer busy.Stop()
	for {
		select {
		case <-k.node.FilesChanged():
		case <-time.After(settleTime):
			return
		case <-busy.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// keep pins the tree as it is now, and lets go of former ones once the holders have
// it, unless no more than spare trees are pinned. It says whether that is still to be waited for.
func (k *Keeper) keep(ctx context.Context, spare int) (waiting bool, err error) {
	select {
	case k.busy <- struct{}{}:
		defer func() { <-k.busy }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	repo, err := k.node.RepoID(ctx)
	if err != nil {
		return false, err
	}
	var root cid.Cid
	if !k.cfg.Off {
		if root, err = k.node.Files(ctx); err != nil {
			return false, err
		}
	}
	pins, err := k.pins(ctx, repo, root)
	if err != nil {
		return false, err
	}
	if root.Defined() && !slices.ContainsFunc(pins, func(p api.Pin) bool { return p.Cid.Cid == root }) {
		made, err := k.pin(ctx, repo, root, pins)
		if err != nil {
			return false, err
		}
		pins = append(pins, made)
	}
	if len(pins) <= spare {
		return len(pins) > 1, nil
	}
	if waiting, err = k.clear(ctx, root, pins); err != nil {
		return waiting, clearError{err}
	}
	return waiting, nil
}

// pins are the trees of this repository that the cluster keeps, the oldest first.
// Those of other repositories of this peer are left alone: if one was lost, they are
// all that is left of its files.
func (k *Keeper) pins(ctx context.Context, repo string, root cid.Cid) ([]api.Pin, error) {
	var pins []api.Pin
	for pin, err := range k.cluster.Allocations(ctx, api.PinFilter{Meta: map[string]string{api.MetaFilesOf: k.cfg.Self.String()}}) {
		switch {
		case err != nil:
			return nil, err
		case !pin.IsFiles(): // but a user's with such metadata
		case pin.Metadata[api.MetaFilesIn] == repo:
			pins = append(pins, pin)
		case pin.Cid.Cid != root && !k.told[pin.Cid.Cid]:
			k.told[pin.Cid.Cid] = true
			k.logger.Warn("the cluster still keeps the files that were in another IPFS repository of this peer, until they are unpinned by hand",
				"cid", pin.Cid, "restore", fmt.Sprintf("ipfs files cp /ipfs/%s /restored", pin.Cid), "remove", fmt.Sprintf("cluster-ctl pin rm %s", pin.Cid))
		}
	}
	slices.SortFunc(pins, func(a, b api.Pin) int {
		return cmp.Or(a.Timestamp.Compare(b.Timestamp), cmp.Compare(a.Revision, b.Revision)) // a move to other peers changes the revision
	})
	return pins, nil
}

// pin goes to the holders of the tree before, who have most of it, or else to this
// peer, if it can take pins, and others. The same tree of another repository, put
// back as it was, becomes one of this repository.
func (k *Keeper) pin(ctx context.Context, repo string, root cid.Cid, before []api.Pin) (api.Pin, error) {
	request := api.PinRequest{Cid: api.NewCid(root), Keep: true, Options: api.PinOptions{
		Name:            "files of " + k.cfg.Name,
		Metadata:        map[string]string{api.MetaFilesOf: k.cfg.Self.String(), api.MetaFilesIn: repo},
		UserAllocations: []peer.ID{k.cfg.Self},
	}}
	if len(before) > 0 {
		request.Options.PinUpdate = before[len(before)-1].Cid
	}
	result, err := k.cluster.Pin(ctx, request)
	if err != nil {
		return api.Pin{}, fmt.Errorf("pin: %w", err)
	}
	return result.Pin, nil
}

// clear unpins former trees: all of them if the files were deleted, or else those
// that the present one replaces.
func (k *Keeper) clear(ctx context.Context, root cid.Cid, pins []api.Pin) (waiting bool, err error) {
	gone := pins
	if root.Defined() {
		if gone, err = k.replaced(ctx, latestFirst(root, pins)); err != nil {
			return true, err
		}
		waiting = len(gone) < len(pins)-1
	}
	for _, pin := range gone {
		_, err := k.cluster.Unpin(ctx, api.UnpinRequest{Cid: pin.Cid, Revision: pin.Revision, Force: true})
		switch {
		case errors.Is(err, api.ErrConflict): // somebody may have asked for it; it is looked at again
			waiting = true
		case err != nil && !errors.Is(err, api.ErrNotFound):
			return true, fmt.Errorf("unpin a former tree: %w", err)
		}
	}
	return waiting, nil
}
