package files

import (
	"context"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// forgottenSuffix follows the repository's ID in the pin of a tree that the store has forgotten. Every release
	// then takes it for the tree of another repository, and leaves it pinned.
	forgottenSuffix = "-forgotten"
	// recentTrees is how many roots stay in the store's list without a pin, in case that is still on its way. While
	// no new pin appears, as on a peer that is cut off, unconfirmedTrees stay.
	recentTrees, unconfirmedTrees = 32, 1024
)

// known returns the pins, oldest first, that the node's store remembers, and has it remember root. Only those are
// older than root. Any other was made before the store went back in time, and is set aside for the operator.
func (k *Keeper) known(ctx context.Context, repo string, root cid.Cid, pins []api.Pin) (own []api.Pin, _ error) {
	if k.cfg.History.List == nil || k.cfg.Off {
		return pins, nil
	}
	stored, err := k.cfg.History.List.Load(ctx)
	if err != nil {
		return nil, err
	}
	// Earlier releases keep no list. If the last tree that one of them pinned is the root, the store is current.
	adopt := len(pins) > 0 && pins[len(pins)-1].Cid.Cid == root && !slices.Contains(stored, root)
	list := slices.Clone(stored)
	remember := func(c cid.Cid) {
		if !slices.Contains(list, c) {
			list = append(list, c)
		}
	}
	for _, pin := range pins {
		if adopt || pin.Cid.Cid == root || slices.Contains(stored, pin.Cid.Cid) {
			own = append(own, pin)
			remember(pin.Cid.Cid)
		} else if err := k.setAside(ctx, repo, pin); err != nil {
			return nil, err
		}
	}
	if root.Defined() {
		remember(root)
	}
	if len(list) == len(stored) {
		return own, nil
	}
	isPinned := func(c cid.Cid) bool { return slices.ContainsFunc(own, func(p api.Pin) bool { return p.Cid.Cid == c }) }
	old := max(len(list)-unconfirmedTrees, 0)
	if len(stored) > 0 && isPinned(stored[len(stored)-1]) {
		old = max(len(list)-recentTrees, 0)
	}
	pinned := slices.DeleteFunc(slices.Clone(list[:old]), func(c cid.Cid) bool { return c != root && !isPinned(c) })
	return own, k.cfg.History.List.Save(ctx, append(pinned, list[old:]...))
}

// setAside pins a tree again under another repository ID, which also cancels its replacement.
func (k *Keeper) setAside(ctx context.Context, repo string, tree api.Pin) error {
	if _, err := k.pin(ctx, repo+forgottenSuffix, tree.Cid.Cid, nil); err != nil {
		return err
	}
	k.logger.Error("this peer's IPFS repository is older than a tree of its MFS that the cluster has; that tree stays pinned", "cid", tree.Cid)
	k.cfg.History.SetForgotten(append(slices.Clone(k.cfg.History.Forgotten()), tree.Cid))
	return nil
}
