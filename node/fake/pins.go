package fake

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

const (
	gcBlockLimit = 5 * time.Second
	gcWaitLimit  = 2 * time.Minute
)

var errUndefined = api.Errorf(api.CodeInvalid, "the pin has no CID")

// Pin records pins atomically and syncs the disk.
func (n *Node) Pin(ctx context.Context, pins []api.Pin) error {
	for _, p := range pins {
		if !p.Cid.Defined() {
			return errUndefined
		}
	}
	return n.change(ctx, "pin", len(pins), func() {
		for _, p := range pins {
			n.disk.own[p.Cid.Cid] = cmp.Or(p.Mode, api.ModeRecursive)
			n.clearFetched(p.Cid.Cid)
		}
	})
}

// Unpin removes pins atomically and syncs the disk.
func (n *Node) Unpin(ctx context.Context, cids []cid.Cid) error {
	if slices.Contains(cids, cid.Undef) {
		return errUndefined
	}
	return n.change(ctx, "unpin", len(cids), func() {
		for _, c := range cids {
			delete(n.disk.own, c)
			n.clearFetched(c)
		}
	})
}

// UserPins yields the pins made with Disk.PinByUser, ordered by CID.
func (n *Node) UserPins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return func(yield func(api.NodePin, error) bool) {
		_, done, err := n.begin(ctx, "list the pins of users", cid.Undef)
		if err != nil {
			yield(api.NodePin{}, err)
			return
		}
		defer done()
		n.disk.mu.Lock()
		pins := maps.Clone(n.disk.user)
		n.disk.mu.Unlock()
		for _, c := range sortedCids(pins) {
			if !yield(api.NodePin{Cid: api.NewCid(c), Mode: pins[c]}, nil) {
				return
			}
		}
	}
}

// DropUserPins removes user pins atomically and syncs the disk.
func (n *Node) DropUserPins(ctx context.Context, cids []cid.Cid) (dropped int, err error) {
	err = n.change(ctx, "drop pins of users", len(cids), func() {
		before := len(n.disk.user)
		for _, c := range cids {
			delete(n.disk.user, c)
		}
		dropped = before - len(n.disk.user)
	})
	return dropped, err
}

// ClusterPins yields the cluster's pins, ordered by CID.
func (n *Node) ClusterPins(ctx context.Context) iter.Seq2[cid.Cid, error] {
	return func(yield func(cid.Cid, error) bool) {
		_, done, err := n.begin(ctx, "list the pins of the cluster", cid.Undef)
		if err != nil {
			yield(cid.Undef, err)
			return
		}
		defer done()
		n.disk.mu.Lock()
		own := sortedCids(n.disk.own)
		n.disk.mu.Unlock()
		for _, c := range own {
			if !yield(c, nil) {
				return
			}
		}
	}
}

// LeaveToUser converts cluster pins into user pins atomically and syncs the disk.
func (n *Node) LeaveToUser(ctx context.Context, cids []cid.Cid) error {
	return n.change(ctx, "leave pins to the user", len(cids), func() {
		for _, c := range cids {
			if mode, ours := n.disk.own[c]; ours {
				if mode != api.ModeRecursive {
					mode = api.ModeDirect // user pins have no depth limit
				}
				if has, pinned := n.disk.user[c]; !pinned || mode.Covers(has) {
					n.disk.user[c] = mode
				}
				delete(n.disk.own, c)
			}
		}
	})
}

func (n *Node) clearFetched(c cid.Cid) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.fetched, c)
}

func (n *Node) change(ctx context.Context, name string, count int, apply func()) error {
	if count == 0 {
		return nil
	}
	ctx, done, err := n.begin(ctx, name, cid.Undef)
	if err != nil {
		return err
	}
	defer done()
	release, err := n.gate.BeginWrite(ctx)
	if err != nil {
		return withCause(ctx, err)
	}
	defer release()
	return n.disk.write(n, func() error {
		apply()
		clear(n.disk.unsynced)
		return nil
	})
}

// Pinned reports whether the cluster has pinned c.
func (n *Node) Pinned(ctx context.Context, c cid.Cid) (bool, error) {
	if !c.Defined() {
		return false, errUndefined
	}
	_, done, err := n.begin(ctx, "pinned", c)
	if err != nil {
		return false, err
	}
	defer done()
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	_, ok := n.disk.own[c]
	return ok, nil
}

// GC behaves like that of the embedded node.
func (n *Node) GC(ctx context.Context, report func(api.RepoGCKey)) error {
	ctx, done, err := n.begin(ctx, "gc", cid.Undef)
	if err != nil {
		return err
	}
	defer done()
	reopen, err := n.gate.Exclude(ctx, gcBlockLimit, gcWaitLimit)
	if err != nil {
		return withCause(ctx, err)
	}
	defer reopen()
	keep, err := n.liveBlocks(ctx)
	if err != nil {
		return err
	}
	var removed []string
	err = n.disk.write(n, func() error {
		removed = slices.Sorted(maps.Keys(n.disk.blocks))
		removed = slices.DeleteFunc(removed, func(key string) bool { return keep[key] })
		for _, key := range removed {
			n.disk.remove(key)
		}
		maps.DeleteFunc(n.disk.damaged, func(key string, _ bool) bool { return !keep[key] })
		return nil
	})
	if err != nil {
		return err
	}
	n.collections.Add(1)
	if report == nil {
		return nil
	}
	for _, key := range removed {
		report(api.RepoGCKey{Key: api.NewCid(cid.NewCidV1(cid.Raw, []byte(key)))})
	}
	return nil
}

// liveBlocks returns the keys of all blocks that GC must keep.
func (n *Node) liveBlocks(ctx context.Context) (map[string]bool, error) {
	roots := map[cid.Cid]api.PinMode{}
	add := func(c cid.Cid, mode api.PinMode) {
		if has, known := roots[c]; !known || mode.Covers(has) {
			roots[c] = mode
		}
	}
	n.mu.Lock()
	for c := range n.fetching {
		add(c, api.ModeRecursive)
	}
	for c := range n.fetched {
		add(c, api.ModeRecursive)
	}
	n.mu.Unlock()
	n.disk.mu.Lock()
	for _, pins := range []map[cid.Cid]api.PinMode{n.disk.own, n.disk.user} {
		for c, mode := range pins {
			add(c, mode)
		}
	}
	n.disk.mu.Unlock()
	if n.config.Wanted != nil {
		err := n.config.Wanted(ctx, func(p api.Pin) bool {
			add(p.Cid.Cid, p.Mode)
			return true
		})
		if err != nil {
			return nil, fmt.Errorf("list GC roots: %w", err)
		}
	}
	keep := map[string]bool{}
	for c, mode := range roots {
		if err := n.mark(c, mode.MaxDepth(), keep); err != nil {
			return nil, err
		}
	}
	return keep, nil
}

func (n *Node) mark(root cid.Cid, depth int, keep map[string]bool) error {
	if dag.CheckCodec(root) != nil {
		depth = 0
	}
	w, err := dag.NewWalk(root, depth)
	if err != nil {
		return err
	}
	for {
		c, ok := w.Next()
		if !ok {
			return nil
		}
		keep[dag.Key(c)] = true
		var b blocks.Block
		if b, ok, err = n.local(c); err != nil {
			return err
		} else if !ok {
			continue
		}
		if err := w.Visit(b); err != nil {
			return err
		}
	}
}

// RepoStat returns the size of the disk's content.
func (n *Node) RepoStat(ctx context.Context) (api.RepoStat, error) {
	_, done, err := n.begin(ctx, "stat", cid.Undef)
	if err != nil {
		return api.RepoStat{}, err
	}
	defer done()
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	return api.RepoStat{RepoSize: n.disk.used, StorageMax: n.disk.used + n.disk.free(), NumObjects: uint64(len(n.disk.blocks))}, nil
}

// RepoSize returns the total size of the blocks in bytes.
func (n *Node) RepoSize(ctx context.Context) (uint64, error) {
	stat, err := n.RepoStat(ctx)
	return stat.RepoSize, err
}

// Free returns the free space in bytes.
func (n *Node) Free(ctx context.Context) (uint64, error) {
	_, done, err := n.begin(ctx, "free", cid.Undef)
	if err != nil {
		return 0, err
	}
	defer done()
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	return n.disk.free(), nil
}
