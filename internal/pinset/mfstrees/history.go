package mfstrees

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// List has the MFS roots that a node has had pinned. It is stored beside the MFS root, so both go back in time together.
type List interface {
	Load(context.Context) ([]cid.Cid, error)
	// Save replaces the list durably.
	Save(context.Context, []cid.Cid) error
}

// History is what a peer knows of its earlier trees. The zero value has no List.
type History struct {
	List      List
	forgotten atomic.Pointer[[]api.Cid]
}

// SetForgotten records the pinned trees that are not in the List.
func (h *History) SetForgotten(trees []api.Cid) { h.forgotten.Store(&trees) }

// Forgotten returns the trees of the last SetForgotten.
func (h *History) Forgotten() []api.Cid {
	if trees := h.forgotten.Load(); trees != nil {
		return *trees
	}
	return nil
}

// Conditions returns an alert while a forgotten tree is pinned.
func (h *History) Conditions() []api.Condition {
	trees := h.Forgotten()
	if len(trees) == 0 {
		return nil
	}
	last := trees[len(trees)-1]
	return alerts.Raise(api.Condition{Name: api.AlertDamage, Subject: "mfs-history", Count: uint64(len(trees)), Cids: api.NewCidList(trees...),
		Detail: fmt.Sprintf("this peer's IPFS repository does not know a tree of its own MFS, as when an older copy was put back, so MFS may lack files; the cluster keeps them in %s", last),
		Remedy: fmt.Sprintf("Copy what is missing with 'ipfs files cp /ipfs/%s /restored' on this peer, then run 'cluster-ctl pin rm %s'.", last, last)})
}
