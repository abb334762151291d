package ops

import (
	"io"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// MaxRestoreBatch is the limit in bytes of a request of a restore, apart from its blocks.
const MaxRestoreBatch = 32 << 20

const restoreStep = "A step of [`cluster-ctl backup restore`](../operations/restore.md). "

func restoreBody(description, example string) *operation.Body[[]byte] {
	return &operation.Body[[]byte]{Field: func(body *[]byte) *[]byte { return body }, Limit: MaxRestoreBatch, Description: description, Example: example}
}

// RestoreTenants returns what a restore compares a snapshot's namespaces and tokens with.
var RestoreTenants = operation.Op[operation.None, operation.File]{
	Method: "GET", Path: "/restore/tenants", Scope: api.ScopeAdmin, NoStore: true,
	Summary: restoreStep + "Downloads the namespaces and the hashes of the API tokens.",
	Errors:  []api.Code{api.CodeNoLeader},
	Sample:  operation.File{Name: "tenants.json", Write: func(w io.Writer) error { _, err := io.WriteString(w, "{}"); return err }},
}

// RestoreCheck is a POST for the size of its request, and changes nothing.
var RestoreCheck = operation.Op[[]byte, []api.RestoreState]{
	Method: "POST", Path: "/restore/check", Scope: api.ScopeAdmin, Strict: true, Audited: true, ReadOnly: true,
	Summary: restoreStep + "Returns the state of those CIDs that are pinned or denied.",
	Body:    restoreBody("Up to 10,000 CIDs, one per line.", "--data-binary @cids.txt"),
	Errors:  []api.Code{api.CodeNoLeader, api.CodeTooLarge}, Sample: []api.RestoreState{},
}

// MaxRestoreBlocks is the most CIDs in a request of RestoreBlocks.
const MaxRestoreBlocks = 4096

// RestoreBlocks lets a restore resume inside a pin. It changes nothing.
var RestoreBlocks = operation.Op[[]byte, []api.Cid]{
	Method: "POST", Path: "/restore/blocks", Scope: api.ScopeAdmin, Strict: true, Audited: true, ReadOnly: true,
	Summary: restoreStep + "Returns those CIDs whose blocks some peer has, pinned or not.",
	Body:    restoreBody("Up to 4,096 CIDs, one per line.", "--data-binary @cids.txt"),
	Errors:  []api.Code{api.CodeTooLarge}, Sample: []api.Cid{},
}

// RestoreRecords imports a batch without content.
var RestoreRecords = operation.Op[[]byte, api.RestoreResult]{
	Method: "POST", Path: "/restore/records", Scope: api.ScopeAdmin, Strict: true, Audited: true,
	Summary: restoreStep + "Stores namespaces, tokens, records, or pins without their content.",
	Body:    restoreBody("A batch of the importer, one item per line.", "--data-binary @batch"),
	Errors:  route.WithCodes(route.WriteErrors, api.CodeTooLarge, api.CodeUnsupported), Sample: api.RestoreResult{Changed: 2},
}

// RestoreContent imports a batch of pins with their blocks.
var RestoreContent = operation.Op[io.Reader, api.RestoreResult]{
	Method: "POST", Path: "/restore/content", Scope: api.ScopeAdmin, Strict: true, Audited: true,
	Summary: restoreStep + "Chooses holders for a batch of pins, sends them the blocks, and then stores the pins.",
	Body: &operation.Body[io.Reader]{Stream: func(body *io.Reader) *io.Reader { return body },
		Description: "The placement, the pins and their blocks, each preceded by its length.", Example: "--data-binary @batch"},
	Errors: route.WithCodes(route.WriteErrors, api.CodeTooLarge, api.CodeNotEnoughPeers), Sample: api.RestoreResult{Changed: 2},
}

// RestoreSecrets stores webhooks and records that have a secret.
var RestoreSecrets = operation.Op[[]byte, api.RestoreResult]{
	Method: "POST", Path: "/restore/secrets", Scope: api.ScopeAdmin, Strict: true, Audited: true,
	Summary: restoreStep + "Stores the IPNS names and webhooks that the cluster lacks.",
	Body:    restoreBody("The decrypted secrets of a snapshot.", "--data-binary @secrets.json"),
	Errors:  route.WithCodes(route.WriteErrors, api.CodeTooLarge), Sample: api.RestoreResult{Changed: 2},
}

// RestorePlacement holds the options that decide where a batch of restored pins goes.
type RestorePlacement struct {
	Min      int         `json:"min"`
	Max      int         `json:"max"`
	Mode     api.PinMode `json:"mode,omitempty"` // set only if it limits the depth, which not every peer supports
	Require  []string    `json:"require,omitempty"`
	Avoid    []string    `json:"avoid,omitempty"`
	SpreadBy []string    `json:"spread_by,omitempty"`
	Holders  []peer.ID   `json:"holders,omitempty"`  // of pins that exist
	Affinity []peer.ID   `json:"affinity,omitempty"` // the peers that have some of the blocks
}

// PinOptions returns the placement as options of a pin. Their minimum is one replica, because a restore
// may have fewer peers than the original.
func (p RestorePlacement) PinOptions() api.PinOptions {
	return api.PinOptions{ReplicationFactorMin: min(p.Min, 1), ReplicationFactorMax: p.Max, Mode: p.Mode,
		Require: p.Require, Avoid: p.Avoid, SpreadBy: p.SpreadBy, Prefer: p.Holders}
}

// PlaceRestored is like the placement of an add, but does not prefer the peer that receives the request,
// which would get a copy of everything.
var PlaceRestored = operation.Op[RestorePlacement, api.Placement]{
	Name: "Restore.Place", Roles: operation.Members, Scope: api.ScopeAdmin, ReadOnly: true,
	Summary: "Chooses the holders of a batch of restored pins.",
}
