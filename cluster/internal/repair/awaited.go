package repair

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxAwaited limits the memory of awaitedPins. Further pins are found by the next scans.
const maxAwaited = 100_000

// awaitedPins are the pins that have not been reported as stored since they were accepted. A lost holder probably has
// no copy of them to return with, and their users are waiting, so they get no more grace than pins below their minimum.
type awaitedPins map[api.Cid]bool

// awaited returns the oldest awaited pins, or none while the cluster is in maintenance.
func (r *Repairer) awaited() awaitedPins {
	pins := awaitedPins{}
	if r.Peers.Paused() {
		return pins
	}
	for pin, err := range r.State.AwaitedPins(api.EventID{}, r.State.LastEvent()) {
		if err != nil || len(pins) == maxAwaited { // the recording of events reports the error
			break
		}
		if !pin.Failed {
			pins[pin.ID.Cid] = true
		}
	}
	return pins
}

// waitsFor reports whether a pin with so many live holders cannot become stored without one of the peers in due.
func (a awaitedPins) waitsFor(pin api.Pin, live int, due []peer.ID) bool {
	return a[pin.Cid] && !pin.IsEverywhere() && live < pin.WantedCopies() && slices.ContainsFunc(due, pin.AllocatedTo)
}
