package api

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Proof is a storage proof from the holders of a pin. It can be verified offline with 'cluster-ctl
// proof verify'.
type Proof struct {
	Cid  Cid     `json:"cid"`
	Mode PinMode `json:"mode"`
	// Nonce is the string that selected the sampled blocks. It is random unless the caller supplied it.
	Nonce  string       `json:"nonce"`
	Blocks []ProofBlock `json:"blocks"` // the sampled blocks, in order
	Peers  []PeerProof  `json:"peers"`  // one entry per holder
	// Content is present if the pin is in shards. The fields above then cover only its root block.
	Content *ContentProof `json:"content,omitempty"`
}

// ContentProof is the sample of a pin in shards, which different peers store.
type ContentProof struct {
	Mode   PinMode     `json:"mode"`
	Blocks []HeldBlock `json:"blocks"` // the sampled blocks, in order
}

// HeldBlock is a sampled block with the proofs of the peers that must store it.
type HeldBlock struct {
	Cid  Cid    `json:"cid"`
	Data []byte `json:"data"`
	// Peers has one entry per holder of the block's shard, whose statement is for the raw CID of the block. It is
	// absent for a block that is inlined in its CID.
	Peers []PeerProof `json:"peers,omitempty"`
}

// ProofBlock is a sampled block and its data.
type ProofBlock struct {
	Cid  Cid    `json:"cid"`
	Data []byte `json:"data"`
}

// PeerProof is one holder's part of a Proof.
type PeerProof struct {
	Peer     peer.ID `json:"peer"`
	PeerName string  `json:"peername"`
	// Statement is a libp2p envelope, signed with the peer's key, that contains a hash of the sampled
	// blocks, the nonce and the peer ID.
	Statement []byte `json:"statement,omitempty"`
	Error     string `json:"error,omitempty"` // why the statement is missing or invalid
}

// Proven is the result of verifying one PeerProof.
type Proven struct {
	Cid      Cid        `json:"cid"`   // CID of the proof; a verifier must compare it with the CID it requested
	Nonce    string     `json:"nonce"` // nonce of the proof; a verifier must compare it with the nonce it sent
	Peer     peer.ID    `json:"peer"`
	PeerName string     `json:"peername"`
	At       *time.Time `json:"at,omitempty"` // time of the proof on the peer's clock; nil if the peer gave no valid proof
	// Partly explains why the proof covers only part of the DAG; empty if it covers all of it.
	Partly string `json:"partly,omitempty"`
	// InShards means that the peer stores a part of the pin, and proved the sampled blocks of that part.
	InShards bool `json:"in_shards,omitempty"`
	// Blocks and Bytes are the size of the pin as claimed by the peer, or 0 if unknown.
	Blocks uint64 `json:"blocks,omitempty"`
	Bytes  uint64 `json:"bytes,omitempty"`
	Error  string `json:"error,omitempty"`
}

// Challenge requests a storage proof for a pin from a peer.
type Challenge struct {
	Cid   Cid
	Nonce string
	// From is the block at which sampling starts, so that the bottom of a very deep DAG can be reached.
	// If it is undefined, sampling starts at Cid. Older versions ignore it.
	From Cid `json:",omitempty"`
	// Mode, if set and shallower than the pin, limits the proof to the depth of one namespace's claims.
	Mode PinMode `json:",omitempty"`
	// Locate, if defined, asks a holder of a sharded pin which shards have that block, instead of for a proof. Older
	// versions ignore it.
	Locate Cid `json:",omitempty"`
}

// Root returns the block at which sampling starts.
func (c Challenge) Root() Cid {
	if c.From.Defined() {
		return c.From
	}
	return c.Cid
}

// Length limits of a nonce, in bytes.
const (
	minNonceBytes = 8
	maxNonceBytes = 256
)

// Validate rejects a nonce that is short enough to guess, too long, or not UTF-8.
func (c Challenge) Validate() error {
	if len(c.Nonce) < minNonceBytes || len(c.Nonce) > maxNonceBytes {
		return Errorf(CodeInvalid, "the nonce has %d bytes; use %d to %d unpredictable bytes", len(c.Nonce), minNonceBytes, maxNonceBytes)
	}
	if !utf8.ValidString(c.Nonce) { // the signed JSON would contain a different nonce
		return Errorf(CodeInvalid, "the nonce is not valid UTF-8; encode random bytes as hex or base64")
	}
	return nil
}

// ChallengeAnswer is a peer's response to a Challenge.
type ChallengeAnswer struct {
	// Statement is the signed proof. It is nil if the peer does not have, or does not claim, a complete copy.
	Statement []byte        `json:",omitempty"`
	Status    TrackerStatus // status of the pin on the peer
	Missing   Cid           // a block found missing although the status was pinned; the peer fetches it again
	Shards    []Cid         `json:",omitempty"` // the answer to Challenge.Locate
}

// Doubt is a replica that its holder reports as pinned but that failed a storage proof.
type Doubt struct {
	Peer  peer.ID
	Cid   Cid
	Since time.Time // time of the first failed challenge
}

// Subject encodes the peer and CID of d as "PEER CID", the subject of the "unproven" alert.
func (d Doubt) Subject() string { return d.Peer.String() + " " + d.Cid.String() }

// ParseDoubt parses the result of Doubt.Subject. Errors have code invalid.
func ParseDoubt(subject string) (Doubt, error) {
	who, what, _ := strings.Cut(subject, " ")
	id, err := peer.Decode(who)
	if err != nil {
		return Doubt{}, Errorf(CodeInvalid, "invalid peer ID in alert subject %q: %w", subject, err)
	}
	c, err := DecodeCid(what)
	return Doubt{Peer: id, Cid: c}, err
}
