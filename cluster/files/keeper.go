package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/mfstrees"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// Work that failed or was postponed is repeated with a delay that backs off from minRecheck to maxRecheck.
	minRecheck = time.Second
	maxRecheck = time.Minute
	// idleRecheck is how often an unchanged root is checked, in case a user unpinned it.
	idleRecheck = 10 * time.Minute
	// maxTrees is how many pinned MFS roots Register lets accumulate before it unpins superseded ones.
	maxTrees = 8
)

// Node is the IPFS node that has the MFS.
type Node interface {
	// Files returns a root that links to all MFS content and is unique to this node. It is undefined if
	// MFS is empty.
	Files(ctx context.Context) (cid.Cid, error)
	// FilesChanged signals each change to MFS.
	FilesChanged() <-chan struct{}
	// RepoID identifies the IPFS repository. A new repository has an empty MFS.
	RepoID(ctx context.Context) (string, error)
}

// Cluster reads and writes the pinset.
type Cluster interface {
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
}

// Config configures a Keeper.
type Config struct {
	Self peer.ID
	Name string // the peer's name
	Off  bool   // disables replication and unpins existing roots
	// History is set by the daemon. Without it, the Keeper does not notice that the node's store has gone back in time.
	History *mfstrees.History
}

// Keeper keeps the current MFS root of this peer's node pinned in the cluster. It reconciles
// the root with the pinset, so a crash or a leader change only delays it.
type Keeper struct {
	cfg     Config
	node    Node
	cluster Cluster
	logger  *slog.Logger
	busy    chan struct{}    // one-slot lock, held during reconcile
	warned  map[cid.Cid]bool // roots of other repositories already logged; guarded by busy
	current cid.Cid          // the root that is known not to be marked as replaced; guarded by busy
	last    atomic.Pointer[reading]
}

// New returns a Keeper. Call Run to start it.
func New(cfg Config, node Node, cluster Cluster, logger *slog.Logger) *Keeper {
	if cfg.History == nil {
		cfg.History = &mfstrees.History{}
	}
	return &Keeper{cfg: cfg, node: node, cluster: cluster, logger: logger, busy: make(chan struct{}, 1), warned: map[cid.Cid]bool{}}
}

// Run keeps the MFS root pinned until ctx is cancelled.
func (k *Keeper) Run(ctx context.Context) error {
	for wait := minRecheck; ; {
		waiting, err := k.reconcile(ctx, 0)
		if worker.Report(ctx, err); err != nil && ctx.Err() == nil {
			k.logger.Info("the current MFS root is not pinned in the cluster yet; will retry", "err", err)
		}
		wait = min(2*wait, maxRecheck)
		if !waiting && err == nil && len(k.cfg.History.Forgotten()) == 0 { // an alert ends soon after the unpin
			wait = idleRecheck
		}
		select {
		case <-k.node.FilesChanged():
			k.pace(ctx)
			wait = minRecheck
		case <-time.After(wait):
		case <-ctx.Done():
			return nil
		}
	}
}

// Register returns once the cluster has accepted a pin of the current MFS root. From then on GC
// does not remove what it links to (INV-LINKED). It does nothing if the Keeper is off.
func (k *Keeper) Register(ctx context.Context) error {
	if k.cfg.Off {
		return nil
	}
	_, err := k.reconcile(ctx, maxTrees)
	if errors.As(err, &unpinError{}) {
		return nil // the root is pinned; Run unpins the old ones later
	}
	return err
}

// unpinError is a failure to unpin old roots.
type unpinError struct{ error }

// reconcile pins the current root. If more than spare roots are pinned, it retires the older
// ones. waiting reports that it must be called again.
func (k *Keeper) reconcile(ctx context.Context, spare int) (waiting bool, err error) {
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
		if root, err = k.readRoot(ctx); err != nil {
			return false, err
		}
	}
	pins, err := k.pins(ctx, repo, root)
	if err == nil {
		pins, err = k.known(ctx, repo, root, pins)
	}
	if err != nil {
		return false, err
	}
	others := slices.DeleteFunc(slices.Clone(pins), func(p api.Pin) bool { return p.Cid.Cid == root })
	// If a change was undone, the root may be marked as replaced. Pinning it again cancels that.
	if root.Defined() && (len(others) == len(pins) || len(others) > 0 && root != k.current) {
		pinned, err := k.pin(ctx, repo, root, others)
		if err != nil {
			return false, err
		}
		pins = append(others, pinned)
	}
	switch k.current = root; {
	case len(pins) <= spare:
		return len(pins) > 1, nil
	case root.Defined():
		waiting, err = k.retireOld(ctx, latestFirst(root, pins))
	default:
		waiting, err = k.unpin(ctx, pins)
	}
	if err != nil {
		return waiting, unpinError{err}
	}
	return waiting, nil
}

// pins returns the pinned roots of this repository, oldest first. Roots of this peer's other
// repositories are left alone: if a repository was lost, they are the only copy of its files.
func (k *Keeper) pins(ctx context.Context, repo string, root cid.Cid) ([]api.Pin, error) {
	var pins []api.Pin
	var newer []api.Cid
	for pin, err := range k.cluster.Allocations(ctx, api.PinFilter{Meta: map[string]string{api.MetaFilesOf: k.cfg.Self.String()}}) {
		switch {
		case err != nil:
			return nil, err
		case !pin.IsFiles(): // a user's pin with similar metadata
		case pin.Metadata[api.MetaFilesIn] == repo:
			pins = append(pins, pin)
		case pin.Cid.Cid != root && pin.Metadata[api.MetaFilesIn] == repo+forgottenSuffix:
			newer = append(newer, pin.Cid)
		case pin.Cid.Cid != root && !k.warned[pin.Cid.Cid]:
			k.warned[pin.Cid.Cid] = true
			k.logger.Warn("the cluster still pins the MFS of an earlier IPFS repository of this peer; restore it or unpin it manually",
				"cid", pin.Cid, "restore", "ipfs files cp /ipfs/"+pin.Cid.String()+" /restored",
				"remove", "cluster-ctl pin rm "+pin.Cid.String())
		}
	}
	k.cfg.History.SetForgotten(newer)
	slices.SortFunc(pins, func(a, b api.Pin) int {
		// Timestamp first: reallocation changes the revision.
		return cmp.Or(a.LastRequested().Compare(b.LastRequested()), cmp.Compare(a.Revision, b.Revision))
	})
	return pins, nil
}

// pin pins root as an update of the previous root, whose holders have most of the blocks. The first
// root prefers this peer. An identical root restored from another repository is adopted by this one.
func (k *Keeper) pin(ctx context.Context, repo string, root cid.Cid, before []api.Pin) (api.Pin, error) {
	request := api.PinRequest{Cid: api.NewCid(root), Keep: true, Options: api.PinOptions{
		Name:     "files of " + k.cfg.Name,
		Metadata: map[string]string{api.MetaFilesOf: k.cfg.Self.String(), api.MetaFilesIn: repo},
		Prefer:   []peer.ID{k.cfg.Self},
	}}
	if len(before) > 0 {
		request.Options.PinUpdate = before[len(before)-1].Cid
	}
	result, err := k.cluster.Pin(ctx, request)
	if errors.Is(err, api.ErrNotFound) && len(before) > 0 { // the leader has just removed that root
		return k.pin(ctx, repo, root, before[:len(before)-1])
	}
	if err != nil {
		return api.Pin{}, fmt.Errorf("pin the current MFS root: %w", err)
	}
	return result.Pin, nil
}

// unpin unpins roots at once. waiting reports that some remain.
func (k *Keeper) unpin(ctx context.Context, roots []api.Pin) (waiting bool, err error) {
	for _, pin := range roots {
		primary := "" // remove only the keyless claim: others on the root are not this peer's
		_, err := k.cluster.Unpin(ctx, api.UnpinRequest{Cid: pin.Cid, Claim: &primary, Revision: pin.Revision, Force: true})
		switch {
		case errors.Is(err, api.ErrConflict): // a user may have pinned it; check again later
			waiting = true
		case err != nil && !errors.Is(err, api.ErrNotFound):
			return true, fmt.Errorf("unpin an old MFS root: %w", err)
		}
	}
	return waiting, nil
}
