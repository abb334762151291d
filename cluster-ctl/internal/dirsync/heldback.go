package dirsync

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// heldBack returns the current versions that are marked with managed.SyncHeldBackKey, newest first.
func (r *run) heldBack(ctx context.Context, pins []api.SyncVersion) ([]api.SyncVersion, error) {
	marked := map[api.Cid]bool{}
	for pin, err := range r.cluster.Allocations(ctx, api.PinFilter{Meta: map[string]string{managed.SyncNameKey: r.Params.Name, managed.SyncHeldBackKey: "true"}}) {
		if err != nil {
			return nil, err
		}
		marked[pin.Cid] = true
	}
	return slices.DeleteFunc(slices.Clone(pins), func(v api.SyncVersion) bool { return v.Part || v.Retired || !marked[v.Cid] }), nil
}

// holdsBack reports whether the new version gets the mark. One that was accepted before does not.
func (r *run) holdsBack(ctx context.Context, pins []api.SyncVersion) (bool, error) {
	isNew := func(v api.SyncVersion) bool { return v.Cid == r.result.Cid && !v.Part }
	if r.doubt == "" || r.Keep == 0 || !slices.ContainsFunc(pins, isNew) {
		return r.doubt != "" && r.Keep > 0, nil
	}
	held, err := r.heldBack(ctx, pins)
	return slices.ContainsFunc(held, isNew), err
}

// lastAccepted returns the newest version that was not held back. It is undefined if there is none.
func (r *run) lastAccepted(ctx context.Context, pins []api.SyncVersion) (api.Cid, error) {
	current := slices.DeleteFunc(slices.Clone(pins), func(v api.SyncVersion) bool { return v.Part || v.Retired })
	if len(current) == 0 {
		return api.Cid{}, nil
	}
	held, err := r.heldBack(ctx, current)
	at := slices.IndexFunc(current, func(v api.SyncVersion) bool { return !slices.Contains(held, v) })
	if err != nil || at < 0 {
		return api.Cid{}, err
	}
	return current[at].Cid, nil
}

// findLarger returns the versions that dropHeldBack must leave, because each may be the last good one of its size.
func (r *run) findLarger(ctx context.Context, pins []api.SyncVersion) (larger []api.Cid, _ error) {
	held, err := r.heldBack(ctx, pins)
	for _, v := range r.surplus(held, r.result.Cid) {
		if reason, err := r.shrunk(ctx, pathOf(v.Cid)); err != nil {
			return nil, err
		} else if reason != "" {
			larger = append(larger, v.Cid)
		}
	}
	return larger, err
}

// hasRoomForMark is false if the mark could leave no room for the keys that the peer adds.
func hasRoomForMark(metadata map[string]string) bool {
	size := 0
	for key, value := range metadata {
		size += len(key) + len(value)
	}
	return size <= api.MaxMetadataBytes/2 && len(metadata) <= api.MaxMetadataKeys/2
}

// withMark returns metadata with the mark, if there is room for it.
func withMark(metadata map[string]string) map[string]string {
	if !hasRoomForMark(metadata) {
		return metadata
	}
	marked := map[string]string{managed.SyncHeldBackKey: "true"}
	maps.Copy(marked, metadata)
	return marked
}

// dropHeldBack applies Keep to the versions that were held back, so that they cannot fill the quota.
func (r *run) dropHeldBack(ctx context.Context, pins []api.SyncVersion) {
	if !r.marked {
		return
	}
	held, err := r.heldBack(ctx, pins)
	for _, v := range r.surplus(held, r.result.Cid) {
		if v.Retired && err == nil && !slices.Contains(r.larger, v.Cid) {
			_, err = r.cluster.UnpinPath(ctx, api.ClaimID{Cid: v.Cid, Key: managed.SyncVersionKey(r.Params.Name)}.String(), client.UnpinOptions{})
		}
	}
	if err != nil {
		r.warn(fmt.Sprintf("cannot unpin the versions that earlier runs held back: %v", err))
	}
}
