package api

import (
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"
)

// DrainRequest queries, begins or cancels the drain of a peer. A drain moves the peer's pins to
// other peers so that it can be removed.
type DrainRequest struct {
	Peer   peer.ID
	Begin  bool `json:",omitempty"`
	Cancel bool `json:",omitempty"`
}

// Drain is the progress of a peer's drain.
type Drain struct {
	Peer     peer.ID `json:"peer,omitempty"`
	Draining bool    `json:"draining"`
	// Done is true when other peers have all of this peer's pins, so it can be removed safely.
	Done bool `json:"done"`
	// PinsLeft is the number of pins that the peer still holds because other peers do not have enough
	// copies yet. Pins allocated to every peer are not counted.
	PinsLeft uint64 `json:"pins_left"`
	// Problems is a sample of the remaining pins, each with its reason: other peers are still fetching
	// it, or the last attempt to move it failed and will be retried.
	Problems []DrainProblem `json:"problems,omitempty"`
	// Warnings lists data that a drain does not move and that leaves with the peer: IPNS keys, and pins
	// of its IPFS node that are not in the pinset. It is set only in the response that begins a drain.
	Warnings []string `json:"warnings,omitempty"`
}

// DrainProblem is a pin that cannot leave a draining peer yet, or another reason why the drain has
// not finished.
type DrainProblem struct {
	Cid   Cid    `json:"cid,omitzero"`   // absent if the problem concerns the peer rather than a pin
	Name  string `json:"name,omitempty"` // name of the pin
	Error string `json:"error"`          // description of the problem and how to fix it
}

// String returns the problem, prefixed with the pin's CID and name.
func (p DrainProblem) String() string {
	switch {
	case !p.Cid.Defined():
		return p.Error
	case p.Name == "":
		return fmt.Sprintf("%s: %s", p.Cid, p.Error)
	}
	return fmt.Sprintf("%s (%q): %s", p.Cid, p.Name, p.Error)
}
