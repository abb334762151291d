package node

import (
	"context"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
)

// receiverAge is the age of a pin up to which a fetch looks up its receiver, the member through which
// it was pinned. The content of older pins is on their holders, and repairs need not wait for the leader.
const receiverAge = time.Hour

// findReceiver sets f.receiver for a fetch that has its root, and so is not part of a batch.
func (f *fetch) findReceiver(ctx context.Context) {
	if lookUp := f.node.config.Receivers; lookUp != nil && f.recent {
		f.receiver = lookUp(ctx, []cid.Cid{f.root})[f.root]
	}
}

// findReceivers sets the receivers of the recent pins, with one lookup.
func (wants rootWants) findReceivers(ctx context.Context, n *Node) {
	var roots []cid.Cid
	for _, ws := range wants {
		if ws[0].recent {
			roots = append(roots, ws[0].cid)
		}
	}
	if len(roots) == 0 || n.config.Receivers == nil {
		return
	}
	receivers := n.config.Receivers(ctx, roots)
	for _, ws := range wants {
		for i := range ws {
			ws[i].receiver = receivers[ws[0].cid]
		}
	}
}

// rootRequest is a request to members for some roots of a batch.
type rootRequest struct {
	source *peerfetch.Source // nil if no member is usable
	cids   []cid.Cid
	stored bool // one of the pins is not recent, so its holders are expected to have it
}

// byReceiver returns one request for each receiver that is asked before the holders.
func (wants rootWants) byReceiver(n *Node) map[string]*rootRequest {
	requests := map[string]*rootRequest{}
	for _, ws := range wants {
		w := &ws[0]
		if w.askedReceiver = n.members.AsksFirst(w.receiver, idsOf(w.holders)); !w.askedReceiver {
			continue
		}
		key := string(w.receiver)
		if requests[key] == nil {
			requests[key] = &rootRequest{source: n.members.Only(w.receiver)}
		}
		requests[key].cids = append(requests[key].cids, w.cid)
	}
	return requests
}

// byHolders returns one request for each set of holders, and of a receiver that has not been asked.
func (wants rootWants) byHolders(n *Node) map[string]*rootRequest {
	requests := map[string]*rootRequest{}
	for _, ws := range wants {
		w := ws[0]
		var receiver peer.ID
		if !w.askedReceiver {
			receiver = w.receiver
		}
		key := string(receiver)
		for _, holder := range w.holders {
			key += string(holder.ID)
		}
		if requests[key] == nil {
			allowSlow := receiver != "" // it may be the only member that has the roots
			requests[key] = &rootRequest{source: n.members.Source(receiver, idsOf(w.holders), n.peers.memberIDs(), allowSlow)}
		}
		requests[key].cids = append(requests[key].cids, w.cid)
		requests[key].stored = requests[key].stored || !w.recent
	}
	return requests
}

// sampledRequests is how many sets of holders show whether the members have the roots of a batch of recent pins.
// After a sample that found nothing, one does.
const sampledRequests = 3

// sampleRequests divides the requests into a random sample, which includes all that are expected to succeed, and the rest.
func sampleRequests(requests map[string]*rootRequest, afterMiss bool) (sample, rest map[string]*rootRequest) {
	sample, rest = map[string]*rootRequest{}, map[string]*rootRequest{}
	room := sampledRequests
	if afterMiss {
		room = 1
	}
	for key, request := range requests {
		switch {
		case request.stored:
			sample[key] = request
		case room > 0:
			sample[key], room = request, room-1
		default:
			rest[key] = request
		}
	}
	return sample, rest
}
