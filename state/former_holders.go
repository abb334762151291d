package state

import (
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

const (
	// formerPins is the minimum number of moved pins whose former holders are kept. They take about 2 MB.
	formerPins = 8192
	// maxFormerHolders is the number of former holders kept per pin.
	maxFormerHolders = 4
)

// formerHolders records the peers that pins were moved away from. It is not replicated state: it
// covers only the entries applied since this process started. Like recentCache, it evicts by
// rotating two maps.
type formerHolders struct {
	mu         sync.Mutex
	young, old map[string][]api.FormerHolder // by CID, most recent first
}

// Former returns the peers that a pin was moved away from since this process started, most recent first.
func (f *formerHolders) Former(c cid.Cid) []api.FormerHolder {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.lookupLocked(c.KeyString()))
}

// lookupLocked returns a list that is never modified. f.mu must be held.
func (f *formerHolders) lookupLocked(key string) []api.FormerHolder {
	if all, known := f.young[key]; known {
		return all
	}
	return f.old[key]
}

// departure is a peer that the current log entry removes from a pin's allocations.
type departure struct {
	key string // binary CID
	api.FormerHolder
}

func (f *formerHolders) record(gone []departure) {
	if len(gone) == 0 {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, one := range gone {
		all := append([]api.FormerHolder{one.FormerHolder}, f.lookupLocked(one.key)...)
		if f.young == nil || len(f.young) >= formerPins {
			f.young, f.old = map[string][]api.FormerHolder{}, f.young
		}
		f.young[one.key] = all[:min(len(all), maxFormerHolders)]
	}
}

// noteDepartures records the holders of old that next no longer has.
func (t *tx) noteDepartures(c cid.Cid, old, next *statepb.Pin, at int64) {
	if next.ReplicationMin == api.Everywhere {
		return
	}
	var held, gone []peer.ID
	for _, number := range layout.Holders(old) {
		if number == layout.EveryPeer {
			continue
		}
		id := t.peers.ids[number-1]
		if held = append(held, id); !slices.Contains(next.Holders, number) {
			gone = append(gone, id)
		}
	}
	giver, _ := t.ops.rebalance.Gives(api.NewCid(c), held)
	for _, id := range gone {
		holder := api.FormerHolder{Peer: id, Until: time.Unix(at, 0).UTC(), Reason: t.departureReason(id, id == giver)}
		t.departures = append(t.departures, departure{c.KeyString(), holder})
	}
}

// departureReason infers from the pinset why a peer loses a pin. rebalanced reports that a
// rebalance would take the pin from that peer. The reason is empty if it is unknown.
func (t *tx) departureReason(id peer.ID, rebalanced bool) api.RepairReason {
	member, known := t.members.all[id]
	switch {
	case !known:
		return api.RepairLost
	case member.Draining:
		return api.RepairDrain
	case rebalanced:
		return api.RepairBalance
	}
	return ""
}
