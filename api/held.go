package api

import (
	"encoding/json"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Amount is how much some pins are. A block counts for each pin that needs it, and a raw leaf
// for each link to it: see UsageNote.
type Amount struct {
	Pins   uint64 `json:"pins"`
	Blocks uint64 `json:"blocks"`
	Bytes  uint64 `json:"bytes"`
}

// Plus adds another amount.
func (a Amount) Plus(b Amount) Amount {
	return Amount{Pins: a.Pins + b.Pins, Blocks: a.Blocks + b.Blocks, Bytes: a.Bytes + b.Bytes}
}

// Held is what a peer has pinned, in three parts, so that a cluster can be summed
// without counting a pin twice.
type Held struct {
	First      Amount // pins of which it is the first holder: each has one
	Everywhere Amount // pins that every peer holds
	Other      Amount
}

// All is the whole of it.
func (h Held) All() Amount { return h.First.Plus(h.Everywhere).Plus(h.Other) }

// UsageNote says what amounts of pins are, for whoever reads them.
const UsageNote = "a block that several pins need counts for each of them, and a raw leaf for each link to it (links in a row as one); a repository has it once, and what is not pinned on top"

// Usage is how much the cluster keeps, as far as it is pinned. See UsageNote.
type Usage struct {
	// Content is each pin once, whatever its replicas: as one of its holders has it.
	Content Amount `json:"content"`
	// PinsLeftOut are the pins that are not in Content: no holder that answers has pinned them
	// yet, or there were too many to ask about.
	PinsLeftOut uint64 `json:"pins_left_out"`
	// Copies are the replicas of all peers together.
	Copies Amount      `json:"copies"`
	Peers  []PeerUsage `json:"peers"`
	Note   string      `json:"note"` // UsageNote
}

// SizedPin is a pin with how much it is, as far as a peer that holds it has all of it.
type SizedPin struct {
	Pin
	Blocks *uint64 `json:"blocks,omitempty"` // nil: no holder has pinned it yet, or none of those that did can be asked
	Bytes  *uint64 `json:"bytes,omitempty"`  // nil: likewise
}

// UnmarshalJSON reads one; without it the promoted method of Pin would hide the other fields.
func (p *SizedPin) UnmarshalJSON(data []byte) error {
	var size struct {
		Blocks *uint64 `json:"blocks"`
		Bytes  *uint64 `json:"bytes"`
	}
	if err := json.Unmarshal(data, &size); err != nil {
		return fmt.Errorf("read size of pin: %w", err)
	}
	p.Blocks, p.Bytes = size.Blocks, size.Bytes
	return p.Pin.UnmarshalJSON(data)
}

// PeerUsage is how much one peer keeps.
type PeerUsage struct {
	Peer     peer.ID `json:"peer"`
	PeerName string  `json:"peername"`
	Copies   Amount  `json:"copies"`
	// RepoBytes is what its IPFS repository takes on the disk; nil: not known.
	RepoBytes *uint64 `json:"repo_bytes,omitempty"`
	Error     string  `json:"error,omitempty"` // why it is not counted
}

// ScrubState says what a peer's scrub does.
type ScrubState string

// The states of a scrub.
const (
	ScrubRunning ScrubState = "running" // it reads
	ScrubWaiting ScrubState = "waiting" // it is through, and the next one has not begun
	ScrubPaused  ScrubState = "paused"
)

// ScrubRequest asks how the scrubs of the peers are, and may start or pause them.
type ScrubRequest struct {
	Peer  peer.ID       `json:",omitempty"` // "": every peer
	Start bool          `json:",omitempty"`
	Pause bool          `json:",omitempty"`
	For   time.Duration `json:",omitempty"` // of a pause; 0: DefaultScrubPause
}

// How long a scrub can be paused.
const (
	DefaultScrubPause = 24 * time.Hour
	MaxScrubPause     = 30 * 24 * time.Hour
)

// Validate refuses a request that makes no sense.
func (r ScrubRequest) Validate() error {
	switch {
	case r.Start && r.Pause:
		return Errorf(CodeInvalid, "a scrub is started or paused, not both")
	case r.For != 0 && !r.Pause:
		return Errorf(CodeInvalid, "only a pause takes a time")
	case r.For < 0 || r.For > MaxScrubPause:
		return Errorf(CodeInvalid, "a scrub is paused for %d days at most, not for %s; pause it again later", int(MaxScrubPause/(24*time.Hour)), r.For)
	}
	return nil
}

// Scrub is how far a peer is with reading every block that its pins need, and with
// comparing it with its hash.
type Scrub struct {
	Peer     peer.ID    `json:"peer,omitempty"`
	PeerName string     `json:"peername"`
	State    ScrubState `json:"state,omitempty"` // "": the peer could not be asked
	// Began is when the present one did, or the last one; nil: there was none yet.
	Began *time.Time `json:"began,omitempty"`
	// Read is what it has read of Held, and that is what the peer's pins need, as far as
	// they are pinned or were until something was lost.
	Read Amount `json:"read"`
	Held Amount `json:"held"`
	// PinsLost is how many pins it found not to be whole. What is missing is fetched
	// again from other peers.
	PinsLost uint64 `json:"pins_lost"`
	// PinsUnmended is how many pins of the peer have lost blocks, by whatever way
	// that was found, that no other peer has given again so far.
	PinsUnmended uint64 `json:"pins_unmended"`
	// SecondsLeft is how long it takes at the speed since it last went on; nil: not
	// known yet.
	SecondsLeft *float64 `json:"seconds_left,omitempty"`
	// Next is when it goes on by itself, or the next one begins; nil: it runs, or
	// somebody has to start it.
	Next *time.Time `json:"next,omitempty"`
	// Last is the last one that read everything; nil: none did yet.
	Last  *ScrubResult `json:"last,omitempty"`
	Error string       `json:"error,omitempty"` // why the peer could not be asked
}

// ScrubResult is what a scrub came to.
type ScrubResult struct {
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended"`
	Read     Amount    `json:"read"`
	PinsLost uint64    `json:"pins_lost"`
}

// Proof is what the holders of a pin have shown of it at one time. Whoever has it can
// check it without the cluster: 'cluster-ctl proof verify'.
type Proof struct {
	Cid  Cid     `json:"cid"`
	Mode PinMode `json:"mode"`
	// Nonce is the text that chose the blocks. Nobody knew it before, unless it is
	// that of somebody who wants to be sure of it.
	Nonce  string       `json:"nonce"`
	Blocks []ProofBlock `json:"blocks"` // that it chose, in order
	Peers  []PeerProof  `json:"peers"`  // the holders
}

// ProofBlock is a block with its bytes.
type ProofBlock struct {
	Cid  Cid    `json:"cid"`
	Data []byte `json:"data"`
}

// PeerProof is what one holder has shown.
type PeerProof struct {
	Peer     peer.ID `json:"peer"`
	PeerName string  `json:"peername"`
	// Statement is signed with the key of the peer, an envelope of libp2p: that it has
	// read the blocks, by a hash over them, the nonce and its ID.
	Statement []byte `json:"statement,omitempty"`
	Error     string `json:"error,omitempty"` // why there is none, or why it is not true
}

// Proven is what is true of a PeerProof.
type Proven struct {
	Cid      Cid        `json:"cid"`   // of the proof: whoever checks one compares both with what was asked
	Nonce    string     `json:"nonce"` // likewise
	Peer     peer.ID    `json:"peer"`
	PeerName string     `json:"peername"`
	At       *time.Time `json:"at,omitempty"` // by the clock of the peer; nil: it has shown nothing
	// Partly says why it has not shown that it has all that is below the CID; "": it has.
	Partly string `json:"partly,omitempty"`
	// Blocks and Bytes are what it says that it keeps for the pin in all; 0: not known.
	Blocks uint64 `json:"blocks,omitempty"`
	Bytes  uint64 `json:"bytes,omitempty"`
	Error  string `json:"error,omitempty"`
}

// Challenge asks a peer to show that it has a pin.
type Challenge struct {
	Cid   Cid
	Nonce string
	// From is a block below the pin from which on it is to be shown: a DAG may be so deep that
	// a sample never comes to its end. Undefined: from its root. Earlier versions overlook it.
	From Cid `json:",omitempty"`
}

// Root is where the sample begins.
func (c Challenge) Root() Cid {
	if c.From.Defined() {
		return c.From
	}
	return c.Cid
}

// What a nonce may be.
const (
	minNonceBytes = 8
	maxNonceBytes = 256
)

// Validate refuses a nonce that somebody could have guessed, or that is no text.
func (c Challenge) Validate() error {
	if len(c.Nonce) < minNonceBytes || len(c.Nonce) > maxNonceBytes {
		return Errorf(CodeInvalid, "the nonce has %d bytes; give %d to %d that nobody can guess", len(c.Nonce), minNonceBytes, maxNonceBytes)
	}
	if !utf8.ValidString(c.Nonce) { // JSON, in which it is signed, would make another of it
		return Errorf(CodeInvalid, "the nonce is no text in UTF-8; write random bytes in hex or base64")
	}
	return nil
}

// ChallengeAnswer is what it shows.
type ChallengeAnswer struct {
	// Statement is signed; nil: it does not have all, or does not say so.
	Statement []byte        `json:",omitempty"`
	Status    TrackerStatus // of the pin there
	Missing   Cid           // a block that is not there though the pin was called pinned; it is fetched again
}
