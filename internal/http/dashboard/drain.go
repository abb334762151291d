package dashboard

import (
	"context"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// drainData is the preview of a drain, or its warnings once it has begun.
type drainData struct {
	Peer     peerRow
	Pins     uint64
	Targets  []peerRow // the peers that can take pins
	Free     uint64    // on Targets
	Short    part[shortPins]
	Removal  part[[]string]
	Warnings []string
}

// shortPins counts the pins that a drain would leave below their minimum, for which the leader refuses it.
type shortPins struct {
	Certain  uint64
	Possible uint64 // reach their minimum only with holders that are not up, which count for a grace period
}

// countShortPins repeats the leader's check of a drain. After an error, the counts are those so far.
func (v *request) countShortPins(ctx context.Context, p peerRow, others []peerRow, targets int) (short shortPins, err error) {
	var full, absent []peer.ID // they take no pins, but keep their replicas
	for _, other := range others {
		switch {
		case other.DrainPinsLeft != nil, other.takesPins():
		case other.State == api.PeerUp:
			full = append(full, other.ID.ID)
		default:
			absent = append(absent, other.ID.ID)
		}
	}
	for pin, err := range v.client.Allocations(ctx, api.PinFilter{Peer: p.ID.ID, Namespace: api.AllNamespaces}) {
		if err != nil {
			return short, err
		}
		switch missing := pin.ReplicationFactorMin - targets - holdersAmong(pin, full); {
		case missing > holdersAmong(pin, absent):
			short.Certain++
		case missing > 0:
			short.Possible++
		}
	}
	return short, nil
}

func holdersAmong(pin api.Pin, peers []peer.ID) (n int) {
	for _, holder := range pin.Allocations {
		if slices.Contains(peers, holder) {
			n++
		}
	}
	return n
}

func (p peerRow) takesPins() bool {
	return p.State == api.PeerUp && p.DrainPinsLeft == nil && (p.FreeBytes == nil || *p.FreeBytes > 0)
}

func (v *request) drainPreview() error { return v.showDrain(nil) }

func (v *request) showDrain(warnings []string) error {
	ctx, cancel := v.context()
	defer cancel()
	p, others, err := v.findPeer(ctx)
	if err != nil {
		return err
	}
	data := drainData{Peer: p, Warnings: warnings}
	if data.Pins, err = v.countPinsOf(ctx, p); err != nil {
		return err
	}
	for _, other := range others {
		if other.takesPins() {
			data.Targets, data.Free = append(data.Targets, other), data.Free+other.Capacity-other.Used
		}
	}
	if len(warnings) == 0 && len(data.Targets) > 0 {
		var done sync.WaitGroup
		data.Short.load(ctx, &done, func(ctx context.Context) (shortPins, error) {
			return v.countShortPins(ctx, p, others, len(data.Targets))
		})
		data.Removal.load(ctx, &done, func(ctx context.Context) ([]string, error) { return v.client.RemovalWarnings(ctx, p.ID.ID) })
		done.Wait()
	}
	return render(v, view{Template: "drain", Title: "Drain " + clip(p.Name), Section: "peers", Address: p.URL()}, data)
}

func (v *request) drain() error {
	ctx, cancel := v.context()
	defer cancel()
	id, err := api.DecodePeer(v.r.PathValue("peer"))
	if err != nil {
		return api.Errorf(api.CodeInvalid, "invalid peer ID: %w", err)
	}
	stop := v.field("action") == "cancel"
	progress, err := v.client.Drain(ctx, api.DrainRequest{Peer: id, Begin: !stop, Cancel: stop})
	switch {
	case err != nil:
		return err
	case stop:
		return v.redirect("/ui/peers/"+id.String(), "drain-cancel")
	case len(progress.Warnings) > 0: // only this response has them
		return v.showDrain(progress.Warnings)
	}
	return v.redirect("/ui/peers/"+id.String(), "drain")
}
