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
	if r.doubt.reason == "" || r.Keep == 0 || !slices.ContainsFunc(pins, isNew) {
		return r.doubt.reason != "" && r.Keep > 0, nil
	}
	held, err := r.heldBack(ctx, pins)
	return slices.ContainsFunc(held, isNew), err
}

// withMark returns metadata with the mark, unless that could leave no room for the keys that the peer adds.
func withMark(metadata map[string]string) map[string]string {
	size := 0
	for key, value := range metadata {
		size += len(key) + len(value)
	}
	if size > api.MaxMetadataBytes/2 || len(metadata) > api.MaxMetadataKeys/2 {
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
		if v.Retired && err == nil {
			_, err = r.cluster.UnpinPath(ctx, api.ClaimID{Cid: v.Cid, Key: managed.SyncVersionKey(r.Params.Name)}.String(), client.UnpinOptions{})
		}
	}
	if err != nil {
		r.warn(fmt.Sprintf("cannot unpin the versions that earlier runs held back: %v", err))
	}
}
