package ops

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// MaxSecretBytes limits the text of a deployment's secret, with any white space.
const MaxSecretBytes = 1 << 10

var sampleSecretStatus = api.SecretStatus{Rotations: 1, Rotated: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
	Peers: []api.PeerSecret{{Name: "peer0", Up: true, Current: true}}}

// RotateRequest is the request of RotateSecret.
type RotateRequest struct {
	Deployment api.PrivateKey // the new value of CLUSTER_SECRET, or empty
}

// RotateSecret replaces the cluster secret. A peer below its version would keep using the old one.
var RotateSecret = operation.Op[RotateRequest, api.SecretStatus]{
	Name: "Secret.Rotate", Roles: operation.Members, Since: 18,
	Method: "POST", Path: "/secret/rotate", Scope: api.ScopeAdmin, Audited: true, Strict: true, NoStore: true,
	Summary: "Replaces the cluster secret, which ends all join tokens, access tokens and dashboard sessions. " +
		"It does not wait until every peer has the new one.",
	Body: &operation.Body[RotateRequest]{Limit: MaxSecretBytes, Example: "--data-binary @cluster_secret",
		Description: "The new value of `CLUSTER_SECRET`, 64 hexadecimal digits, if peers join with that. Otherwise empty, for a random secret.",
		Field:       func(r *RotateRequest) *[]byte { return (*[]byte)(&r.Deployment) }},
	Errors: route.WithCodes(route.WriteErrors, api.CodeUnsupported, api.CodeTooLarge), Sample: sampleSecretStatus,
}

// SecretStatus describes the cluster secret. The leader has the latest reports.
var SecretStatus = operation.Op[operation.None, api.SecretStatus]{
	Name: "Secret.Status", Roles: operation.Members,
	Method: "GET", Path: "/secret", Scope: api.ScopeAdmin, Strict: true, NoStore: true,
	Summary: "Returns when the cluster secret was replaced, which peers have the current one, and the fingerprints of their IPFS swarm keys.",
	Errors:  []api.Code{api.CodeNoLeader, api.CodeUnsupported}, Sample: sampleSecretStatus,
}
