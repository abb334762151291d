package ops

import (
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// Forms into which a pin can be converted.
const (
	ToShards  = "shards"
	ToWhole   = "whole"
	ToErasure = "erasure"
)

// ConvertRequest is the request of Convert.
type ConvertRequest struct {
	Cid       api.Cid
	To        string
	ShardSize uint64
	Erasure   api.Erasure `codec:",omitempty"`
}

// ConvertResult is the response of Convert. Between peers it is a pin with one more field.
type ConvertResult struct {
	api.Pin
	Warning string `codec:",omitempty"` // as in api.PinResult
}

// Split implements operation.Warned.
func (r ConvertResult) Split() (body any, warning string) { return r.Pin, r.Warning }

// Convert changes the form in which a pin is stored.
var Convert = operation.Op[ConvertRequest, ConvertResult]{
	Name: "Pins.Convert", Roles: operation.Members, Since: api.ShardingSince,
	Method: "POST", Path: "/pins/{cid}/convert", Scope: api.ScopePin, Reach: route.OneNamespace, Strict: true,
	Summary: "Starts to [convert](../guides/sharding.md#convert-a-pin) a pin into shards, erasure-coded shards or whole copies. " +
		"The old form stays until the new one is complete.",
	Params: param.List[ConvertRequest]{
		param.Path("cid", param.Cid, func(r *ConvertRequest) *api.Cid { return &r.Cid }),
		param.Query("to", param.Text, func(r *ConvertRequest) *string { return &r.To }, "`shards`, `erasure` or `whole` (required)"),
		param.Query("erasure", param.Type[api.Erasure]{Kind: route.Text, Parse: api.ParseErasure, Format: param.NonZero[api.Erasure]},
			func(r *ConvertRequest) *api.Erasure { return &r.Erasure }, "the code for `to=erasure`, such as `4+2`"),
		param.Query("shard-size", param.Size, func(r *ConvertRequest) *uint64 { return &r.ShardSize }, "the bytes in each shard; default: `128MiB`"),
	},
	Validate: validateConvert, Example: "to=shards",
	Errors: route.WithCodes(route.WriteErrors, api.CodeNotFound, api.CodeConflict, api.CodeNotEnoughPeers, api.CodeOverQuota, api.CodeUnsupported),
	Sample: ConvertResult{Pin: api.Pin{Cid: deniedSample, Type: api.TypeData, MaxDepth: -1, Timestamp: trashSampleTime, Allocations: []peer.ID{},
		PinOptions: api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2, Mode: api.ModeRecursive},
		Sharding:   &api.Sharding{State: api.ShardsSplitting, Layout: "KX3Q7TZ2MV5HNB4WJD6YRPL2CA", ShardSize: api.DefaultShardSize}}},
}

func validateConvert(r ConvertRequest) error {
	switch {
	case r.To != ToShards && r.To != ToErasure && r.To != ToWhole:
		return api.Errorf(api.CodeInvalid, "cannot convert a pin to %.32q; the forms are shards, erasure and whole", r.To)
	case r.To == ToErasure && r.Erasure == "":
		return api.Errorf(api.CodeInvalid, "the erasure code is missing; give one, such as erasure=4+2")
	case r.To != ToErasure && r.Erasure != "":
		return api.Errorf(api.CodeInvalid, "the form %s has no erasure code; omit it, or convert to erasure", r.To)
	case r.To == ToWhole && r.ShardSize != 0:
		return api.Errorf(api.CodeInvalid, "whole copies have no shard-size; omit it")
	}
	return (&api.PinOptions{Shard: true, ShardSize: r.ShardSize, Erasure: r.Erasure}).Validate()
}

// LeaseRequest is the request of LeaseShards. Without Begin and End it renews the lease.
type LeaseRequest struct {
	Layout     string
	Begin, End bool
}

// LeaseShards keeps the shards of an add until its root is pinned.
var LeaseShards = operation.Op[LeaseRequest, operation.None]{
	Name: "Shards.Lease", Roles: operation.Members, Since: api.ShardingSince, Scope: api.ScopeAdmin,
	Summary: "Begins, renews or ends the lease that keeps the shards of an add until its root is pinned.",
}

// PlaceShardRequest is the request of PlaceShard.
type PlaceShardRequest struct {
	Options api.PinOptions    // with replication factors or a code, and with the desired size as ShardSize
	Placed  map[string]uint64 // the bytes of the layout on each peer, by its ID as text
	Failed  []peer.ID         // the peers that could not store the previous shard
}

// ShardPlacement is the response of PlaceShard.
type ShardPlacement struct {
	Peers []peer.ID
	Bytes uint64 // the size that they have room for, at most the desired one
}

// PlaceShard chooses the holders of a new shard, or one for each shard of a new stripe.
var PlaceShard = operation.Op[PlaceShardRequest, ShardPlacement]{
	Name: "Shards.Place", Roles: operation.Members, Since: api.ShardingSince, Scope: api.ScopeAdmin, ReadOnly: true,
	Summary: "Chooses the peers to which the next shard is written.",
}

// PinShardRequest is the request of PinShard.
type PinShardRequest struct {
	Cid     api.Cid
	Layout  string
	Options api.PinOptions // with replication factors, and with the shard's size as ShardSize
	Holders []peer.ID      // the peers that have all its blocks
}

// PinShard adds a shard to a layout.
var PinShard = operation.Op[PinShardRequest, api.Pin]{
	Name: "Shards.Pin", Roles: operation.Members, Since: api.ShardingSince, Scope: api.ScopeAdmin, ReadBack: true,
	Summary: "Pins a shard whose blocks have been written.",
}

// PinStripeRequest is the request of PinStripe.
type PinStripeRequest struct {
	Stripe  api.Stripe
	Layout  string
	Options api.PinOptions
	Holders []peer.ID // of each shard, even if it failed to store it
	Sizes   []uint64
}

// PinStripe adds all shards of a stripe to a layout.
var PinStripe = operation.Op[PinStripeRequest, operation.None]{
	Name: "Shards.PinStripe", Roles: operation.Members, Since: api.ErasureSince, Scope: api.ScopeAdmin, ReadBack: true,
	Summary: "Pins the shards of a stripe whose blocks have been written.",
}

// BuildReport is the request of ReportBuild. Without a Problem, every block of the pin is in a shard.
type BuildReport struct {
	Layout        string
	Blocks, Bytes uint64
	Problem       string
	Verified      bool `codec:",omitempty"` // the stored parity has been test-decoded
	WrongParity   bool `codec:",omitempty"` // that test has failed, so the layout must be built again
	Unplaced      bool `codec:",omitempty"` // the Problem is a lack of peers, and Bytes is the size that the root declares
}

// ReportBuild records the outcome of an attempt to divide a pin into shards.
var ReportBuild = operation.Op[BuildReport, operation.None]{
	Name: "Shards.Report", Roles: operation.Members, Since: api.ShardingSince, Scope: api.ScopeAdmin,
	Summary: "Records that every block of a pin is in a shard, or why not.",
}
