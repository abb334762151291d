package api

import (
	"encoding/json"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Amount is the total size of a set of pins. Shared blocks are counted more than once; see SizeNote.
type Amount struct {
	Pins   uint64 `json:"pins"`
	Blocks uint64 `json:"blocks"`
	Bytes  uint64 `json:"bytes"`
}

// Plus returns the sum of a and b.
func (a Amount) Plus(b Amount) Amount {
	return Amount{Pins: a.Pins + b.Pins, Blocks: a.Blocks + b.Blocks, Bytes: a.Bytes + b.Bytes}
}

// Held is the content that a peer has pinned, split so that cluster totals can count each pin once.
type Held struct {
	First      Amount // pins that list this peer first in their allocations, so that summing over peers counts each once
	Everywhere Amount // pins allocated to every peer
	Other      Amount
}

// All returns the sum of the three parts.
func (h Held) All() Amount { return h.First.Plus(h.Everywhere).Plus(h.Other) }

// SizeNote explains to users how an Amount is counted.
const SizeNote = "a shared block is counted once per pin; a repository stores each block once, and also holds unpinned blocks"

// AmountNote explains how earlier releases count an Amount.
//
// Deprecated: Use SizeNote.
const AmountNote = "a shared block is counted once per pin, and a raw leaf once per link to it (consecutive links count as one); " +
	"a repository stores each block once, and also holds unpinned blocks"

// UsageNote is an earlier wording of AmountNote.
//
// Deprecated: Use SizeNote.
const UsageNote = "a block that several pins need counts for each of them, and a raw leaf for each link to it (links in a row as one); " +
	"a repository has it once, and what is not pinned on top"

// Usage is the size of the cluster's pinned content. See SizeNote.
type Usage struct {
	// Content is the total with each pin counted once, regardless of its replicas.
	Content Amount `json:"content"`
	// PinsLeftOut is the number of pins missing from the content total, because no reachable holder has
	// pinned them yet or there were too many to query.
	PinsLeftOut uint64 `json:"pins_left_out"`
	// Copies is the total of all replicas on all peers.
	Copies Amount      `json:"copies"`
	Peers  []PeerUsage `json:"peers"`
	Note   string      `json:"note"` // how the amounts are counted
}

// SizedPin is a pin with its size, as reported by a holder that has a complete copy.
type SizedPin struct {
	Pin
	Blocks *uint64 `json:"blocks,omitempty"` // number of blocks; nil if no reachable holder has pinned it yet
	Bytes  *uint64 `json:"bytes,omitempty"`  // size in bytes; nil if no reachable holder has pinned it yet
}

// UnmarshalJSON overrides the method promoted from Pin, which would ignore the size fields.
func (p *SizedPin) UnmarshalJSON(data []byte) error {
	var size struct {
		Blocks *uint64 `json:"blocks"`
		Bytes  *uint64 `json:"bytes"`
	}
	if err := json.Unmarshal(data, &size); err != nil {
		return fmt.Errorf("decode pin size: %w", err)
	}
	p.Blocks, p.Bytes = size.Blocks, size.Bytes
	return p.Pin.UnmarshalJSON(data)
}

// PeerUsage is the size of one peer's pinned content.
type PeerUsage struct {
	Peer     peer.ID `json:"peer"`
	PeerName string  `json:"peername"`
	Copies   Amount  `json:"copies"`
	// RepoBytes is the disk usage of the peer's IPFS repository; nil if unknown.
	RepoBytes *uint64 `json:"repo_bytes,omitempty"`
	Error     string  `json:"error,omitempty"` // why the peer is not included in the totals
}

// RepoStat is the size of an IPFS repository in bytes.
type RepoStat struct {
	RepoSize   uint64 `json:"RepoSize"`
	StorageMax uint64 `json:"StorageMax"`
	NumObjects uint64 `json:"NumObjects"`
}
