package api

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// PinType is an IPFS Cluster pin type. Holdfast creates TypeData pins and their shards; the other types
// are recognized in filters and imports.
type PinType string

// Pin types. TypeAll is valid only in filters.
const (
	TypeData       PinType = "pin"
	TypeMeta       PinType = "meta-pin"
	TypeClusterDAG PinType = "clusterdag-pin"
	TypeShard      PinType = "shard-pin"
	TypeAll        PinType = "all"
)

// ParsePinType parses a pin type. Errors have code invalid.
func ParsePinType(text string) (PinType, error) {
	t := PinType(text)
	if slices.Contains([]PinType{TypeData, TypeMeta, TypeClusterDAG, TypeShard, TypeAll}, t) {
		return t, nil
	}
	return "", Errorf(CodeInvalid, "unknown pin type %q; the types are pin, meta-pin, clusterdag-pin, shard-pin and all", text)
}

// Everywhere is the replication factor that places a replica on every peer.
const Everywhere = -1

// Pin is an entry of the pinset: a CID, its options and the peers allocated to hold it.
type Pin struct {
	PinOptions
	Cid         Cid       `json:"cid"`
	Type        PinType   `json:"type"`
	Allocations []peer.ID `json:"allocations"`                           // peers allocated to hold a replica; empty means every peer
	MaxDepth    int       `json:"max_depth"`                             // the mode as a number of levels kept below the root; -1 for the entire DAG
	Reference   *Cid      `json:"reference" codec:"reference,omitempty"` // always null; present for IPFS Cluster clients
	Timestamp   time.Time `json:"timestamp"`                             // when the pin was last requested, in microsecond precision (seconds for some imported pins)
	Renewed     time.Time `json:"-" codec:",omitempty"`                  // when it was last requested again; zero if never
	Revision    uint64    `json:"revision,omitempty"`                    // log index of the last change; 0 if the pin was never stored
	Inherited   Inherited `json:"-"`                                     // which options came from the cluster policy

	// Namespace is the namespace that the pin belongs to; absent for the default namespace. In a
	// listing of all namespaces it is that of the oldest claim, unless the default namespace has one.
	Namespace string `json:"namespace,omitempty"`
	// Claimed reports that the pin is built from claims (see Claim) rather than stored as a plain pin.
	Claimed bool `json:"-" codec:",omitempty"`

	// Sharding is absent unless the content is in shards, or is being moved into or out of them.
	Sharding *Sharding `json:"sharding,omitempty"`
	// ShardOf is the layout to which a pin of type shard-pin belongs; absent for other pins.
	ShardOf string `json:"shard_of,omitempty"`
	// Stripe is absent unless the pin is a shard of an erasure-coded layout.
	Stripe *Stripe `json:"stripe,omitempty"`
}

// UnmarshalJSON overrides the method promoted from PinOptions, which would ignore the other fields.
func (p *Pin) UnmarshalJSON(data []byte) error {
	const noDepth = math.MinInt // the key is missing, null or ""
	var options PinOptions
	read := struct {
		*plainOptions
		Origins     []string           `json:"origins"`
		Cid         Cid                `json:"cid"`
		Type        PinType            `json:"type"`
		Allocations []string           `json:"allocations"` // faster than peer.ID, which runs a JSON decoder per ID
		MaxDepth    syntax.JSONInteger `json:"max_depth"`
		Reference   *Cid               `json:"reference"`
		Timestamp   syntax.JSONTime    `json:"timestamp"`
		Revision    uint64             `json:"revision"`
		Namespace   string             `json:"namespace"`
		Sharding    *Sharding          `json:"sharding"`
		ShardOf     string             `json:"shard_of"`
		Stripe      *Stripe            `json:"stripe"`
		// These shadow the fields of PinOptions to accept more formats.
		ReplicationFactorMin syntax.JSONInteger `json:"replication_factor_min"`
		ReplicationFactorMax syntax.JSONInteger `json:"replication_factor_max"`
		ExpireAt             syntax.JSONTime    `json:"expire_at"`
		Metadata             syntax.JSONStrings `json:"metadata"`
		MaxSize              syntax.JSONSize    `json:"max_size"`
		ShardSize            syntax.JSONSize    `json:"shard_size"`
	}{plainOptions: (*plainOptions)(&options), MaxDepth: noDepth}
	if err := json.Unmarshal(data, &read); err != nil {
		return fmt.Errorf("decode pin: %w", err)
	}
	var err error
	if options.Origins, err = ParseOrigins(read.Origins); err != nil {
		return fmt.Errorf("decode pin: %w", err)
	}
	options.ExpireAt, options.Metadata, options.MaxSize = time.Time(read.ExpireAt), read.Metadata, Bytes(read.MaxSize)
	options.ReplicationFactorMin, options.ReplicationFactorMax = int(read.ReplicationFactorMin), int(read.ReplicationFactorMax)
	options.ShardSize = uint64(read.ShardSize)
	var holders []peer.ID
	if read.Allocations != nil {
		holders = make([]peer.ID, len(read.Allocations))
	}
	for i, text := range read.Allocations {
		if holders[i], err = DecodePeer(text); err != nil {
			return fmt.Errorf("decode pin: %w", err)
		}
	}
	*p = Pin{PinOptions: options, Cid: read.Cid, Type: read.Type, Allocations: holders,
		Reference: read.Reference, Timestamp: time.Time(read.Timestamp), Revision: read.Revision, Namespace: read.Namespace,
		Sharding: read.Sharding, ShardOf: read.ShardOf, Stripe: read.Stripe}
	if read.MaxDepth != noDepth {
		p.MaxDepth = int(read.MaxDepth)
	}
	p.fillDefaults(read.MaxDepth != noDepth)
	return nil
}

// IsEverywhere reports whether the pin is allocated to every peer.
func (p Pin) IsEverywhere() bool { return p.ReplicationFactorMin == Everywhere }

// Needed returns the number of complete copies below which nothing deletes one (see StoredAt): its
// minimum replication factor, capped at its number of allocations. It is 1 for a pin on every peer,
// since a peer that has just joined has no copy yet.
func (p Pin) Needed() int { return max(1, min(p.ReplicationFactorMin, len(p.Allocations))) }

// MetaFilesOf is the metadata key that marks an MFS pin. Its value is the ID of the peer that owns
// the MFS tree.
const MetaFilesOf = "files-of"

// MetaFilesIn is the metadata key of an MFS pin whose value is the ID of the repository that held the tree.
const MetaFilesIn = "files-in"

// MetaReplacedBy is the metadata key of a pin that is removed once its replacement is equally well
// replicated. Its value is the replacement's CID. Pinning the CID again clears it.
const MetaReplacedBy = "holdfast-replaced-by"

// IsFiles reports whether p is a peer's MFS pin. Its root is an inline (identity) CID of a
// directory that contains the MFS tree, which distinguishes it from user pins with the same metadata.
func (p Pin) IsFiles() bool {
	const identity = 0 // multihash code
	return p.Metadata[MetaFilesOf] != "" && p.Cid.Prefix().MhType == identity
}

// AllocatedTo reports whether the pin is allocated to the given peer.
func (p Pin) AllocatedTo(id peer.ID) bool {
	return p.IsEverywhere() || slices.Contains(p.Allocations, id)
}

// Expired reports whether the pin has expired at the given time.
func (p Pin) Expired(now time.Time) bool {
	return !p.ExpireAt.IsZero() && !now.Before(p.ExpireAt)
}

// PinRequest is a request to pin a CID. RequestID makes it idempotent: a repeated request with the
// same ID returns the result of the first.
type PinRequest struct {
	Cid     Cid
	Options PinOptions
	// Allocations lists the peers to which an add wrote all blocks. They become the holders unless
	// other peers already hold the pin. If they are too few, more peers are allocated and fetch it.
	Allocations []peer.ID
	// Affinity lists the peers that probably have most of the blocks. New replicas go to them as far as the
	// options and the cluster's spread allow. It is not stored, and older leaders ignore it. Only peers set it.
	Affinity []peer.ID `json:"-" codec:",omitempty"`
	// Failed lists the peers to which the add could not write. They are not allocated the pin.
	Failed []peer.ID `json:",omitempty"`
	// Written is the number of bytes that the add wrote for all its roots. A peer that replaces a
	// failed one needs this much free space.
	Written uint64 `json:",omitempty"`
	// Size is the number of bytes in the distinct blocks below Cid, if an add has just written all of
	// them. It is charged to the namespace's quota. If it is 0, the size is measured later.
	Size uint64 `json:",omitempty" codec:",omitempty"`
	// Shards describes the shards into which an add has written all blocks. Only peers set it.
	Shards    *Sharding `json:"-" codec:",omitempty"`
	RequestID string
	// Revision, if not 0, makes the request fail with a conflict unless the existing pin has this
	// revision. Such a request may change a recursive pin to a direct one.
	Revision uint64
	// Reallocate marks a request with a Revision that repeats the pin's options and only asks for other
	// holders. What each namespace has requested (its Claim) stays unchanged.
	Reallocate bool `json:",omitempty" codec:",omitempty"`
	// Annotate marks a request with a Revision by which the cluster stores its own notes in the metadata of an
	// existing Claim. It causes no event and no audit record. Only peers set it.
	Annotate bool `json:"-" codec:",omitempty"`
	// Replacing marks a new Claim whose caller is about to retire another on the same CID, so it may exceed
	// MaxClaimsPerCid. Only peers set it, and older leaders ignore it.
	Replacing bool `json:"-" codec:",omitempty"`
	// Replaces names the request that the caller is about to retire in favour of this one, and whose place in max-pins
	// and max-pending this one may take. Only peers set it, and older leaders ignore it.
	Replaces *ClaimID `json:"-" codec:",omitempty"`
	// Force allows a request to clear an existing pin's protection, expire it earlier or reduce its depth.
	Force bool `json:",omitempty"`
	// Reset names the options of an existing pin that do not stay although Options leaves them unset.
	Reset Reset `json:",omitzero" codec:",omitempty"`
	// Separate leaves a pin of the CID under another name as it is, and makes a record beside it. Written implies that.
	Separate bool `json:",omitempty" codec:",omitempty"`
	// Keep never gives an existing pin an earlier expiry or a lower size limit.
	Keep bool
	// Claim distinguishes several requests of one namespace for the same CID; see ClaimID.Key. Without Keep, Options
	// replaces all options of such a claim.
	Claim string `json:",omitempty"`
	By    Caller // the caller
	// TraceParent is the W3C trace context of a forwarded request, if it is traced. Only peers set it.
	TraceParent string `json:"-" codec:",omitempty"`
}

// PinResult is the stored pin (for an unpin, the removed pin) and a log index that a later read can wait
// for.
type PinResult struct {
	Pin   Pin
	Index uint64
	Claim *Claim `json:",omitempty"` // the claim record that was written or removed, if any
	// Warning says what the caller may expect and did not get, such as an option that is not in effect.
	Warning string `json:",omitempty" codec:",omitempty"`
	// Confirmed is the number of complete copies that the leader sees. It is set only for a request to
	// Reallocate that lists every holder as Failed.
	Confirmed int `json:"-" codec:",omitempty"`
}
