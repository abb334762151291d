package trackerseam

import (
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
)

// Peer is what a tracker shares with the rest of its peer. Every field is optional.
type Peer struct {
	Store    Store                              // zero for an external node
	ClaimsOn func(cid.Cid) ([]api.Claim, error) // oldest first
	// QuotasBind reports whether the cluster has api.QuotasBindSince.
	QuotasBind func() bool
	// DefaultScrubRate means that the operator has set no rate limit. The default does not apply to a node with packs.
	DefaultScrubRate bool
	// SourceTimeout is how long the node waits for a source gateway, or 0 if it has none.
	SourceTimeout time.Duration
	// NeverStored is set by the tracker. It reports whether a pin had failed, and had never been complete here,
	// when the repository's ID last changed.
	NeverStored func(cid.Cid) (bool, error)
}

// Store is the block store of the embedded node, and its search for missing blocks.
type Store struct {
	Packs packscrub.Packs
	// Losses returns nil for a repository without packs. Call it after the node's RepoID has succeeded.
	Losses func() packloss.Source
	// Finding returns what the last lookup of a running fetch found, or "" if none has ended since its last block.
	// It does not block.
	Finding func(root cid.Cid) string
}

// Node is a node that embeds an Offer. Its method is not exported, because package node may gain no name.
type Node interface{ offered() Store }

// Offer makes the struct that embeds it a Node.
type Offer struct{ store Store }

// NewOffer returns the Offer of a store.
func NewOffer(store Store) Offer { return Offer{store} }

func (o *Offer) offered() Store { return o.store }

// StoreOf returns the store that n offers.
func StoreOf(n Node) Store { return n.offered() }
