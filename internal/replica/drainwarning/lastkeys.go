package drainwarning

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxKeysInError limits the labels that a message lists.
const maxKeysInError = 10

// LastKeys finds the IPNS keys that would be lost with a peer. Its methods run on the leader.
type LastKeys struct {
	Ask   func(context.Context, peer.ID) ([]api.NodeKey, error) // lists the keys of a peer's node
	Owned func(name string) (bool, error)                       // reports whether the cluster has a key
	View  func() []api.PeerView
}

// Check fails if a peer has a key that neither the cluster nor another live peer has. For a peer that does not
// answer, it goes by the last report. Errors: conflict.
func (l LastKeys) Check(ctx context.Context, id peer.ID) error {
	views := l.View()
	leaving := api.PeerView{Report: api.PeerReport{Peer: id}}
	if i := slices.IndexFunc(views, func(v api.PeerView) bool { return v.Report.Peer == id }); i >= 0 {
		leaving = views[i]
	}
	keys, answered := l.keysOf(ctx, leaving)
	if !answered {
		keys = leaving.Report.NodeKeys
	}
	var last []api.NodeKey
	for _, key := range keys {
		if owned, err := l.Owned(key.Name); err != nil {
			return err
		} else if !owned {
			last = append(last, key)
		}
	}
	for _, view := range views {
		if len(last) > 0 && view.Report.Peer != id {
			others, _ := l.keysOf(ctx, view)
			last = slices.DeleteFunc(last, func(key api.NodeKey) bool {
				return slices.ContainsFunc(others, func(other api.NodeKey) bool { return other.Name == key.Name })
			})
		}
	}
	if len(last) == 0 {
		return nil
	}
	return errLastKeys(id, last, answered)
}

func (l LastKeys) keysOf(ctx context.Context, view api.PeerView) (keys []api.NodeKey, answered bool) {
	if view.State == api.PeerDown {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, inventoryTimeout)
	defer cancel()
	keys, err := l.Ask(ctx, view.Report.Peer)
	return keys, err == nil
}

func errLastKeys(id peer.ID, keys []api.NodeKey, answered bool) error {
	var labels []string
	for _, key := range keys[:min(len(keys), maxKeysInError)] {
		labels = append(labels, key.Label)
	}
	list, remedy := strings.Join(labels, ", "), "Move"
	if more := len(keys) - len(labels); more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	if !answered {
		remedy = "It does not answer; restart it, and move"
	}
	remedy += fmt.Sprintf(" each to the cluster with 'cluster-ctl name adopt --peer %s KEY'", id)
	if slices.Contains(labels, "self") {
		remedy += " (self with 'cluster-ctl name import' of Identity.PrivKey in its node's config)"
	}
	return api.Errorf(api.CodeConflict, "%s has the last copy of these IPNS keys: %s. %s, or lose their names with 'cluster-ctl peers rm --force'",
		id, list, remedy)
}
