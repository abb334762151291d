package ops

import (
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// maxNodeKeyName is the longest name that fits in a file name of Kubo's keystore.
const maxNodeKeyName = 156

// AdoptName moves a node's key to the cluster.
var AdoptName = operation.Op[api.NameAdoption, api.OwnedName]{
	Method: "POST", Path: "/owned-names/{label}/adopt", Scope: api.ScopeAdmin, Reach: route.OneNamespace, Strict: true, Retry: operation.Never,
	Summary: "Moves an IPNS key from a peer's IPFS node to the cluster. The name keeps its target and TTL, and does not pin the target.",
	Errors:  route.WithCodes(ownedNameErrors, api.CodeOverQuota),
	Example: "peer=12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5", Sample: publishedSample(),
	Params: param.List[api.NameAdoption]{
		param.Path("label", newLabel, func(r *api.NameAdoption) *string { return &r.Label }),
		param.Query("peer", param.Peer, func(r *api.NameAdoption) *peer.ID { return &r.Peer }, "ID of the peer that has the key (required)"),
		param.Query("key", param.Text, func(r *api.NameAdoption) *string { return &r.Key }, "the key's name in `ipfs key ls`; default: the label"),
	},
	Validate: func(r api.NameAdoption) error {
		switch {
		case r.Peer == "":
			return api.Errorf(api.CodeInvalid, "the peer is missing; name the one whose IPFS node has the key")
		case len(r.Key) > maxNodeKeyName:
			return api.Errorf(api.CodeInvalid, "the key's name has over %d bytes; use one that 'ipfs key ls' shows", maxNodeKeyName)
		}
		return api.ValidateNameLabel(r.Label)
	},
}
