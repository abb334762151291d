package routing

import (
	"context"
	"net/http"

	"github.com/ipfs/boxo/routing/http/server"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Pinset reads the local pinset, across all namespaces.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
}

// Reports has the state and the last report of each peer.
type Reports interface {
	Lookup(peer.ID) (api.PeerView, bool)
	WithView(use func([]api.PeerView))
}

// Node is this peer's IPFS node.
type Node interface {
	ID() peer.ID
	Addresses() []multiaddr.Multiaddr
}

// Denylist returns an error for denied content.
type Denylist interface {
	Path(string) error
	Block(cid.Cid) error
}

// RecordSource returns a signed record of an IPNS name, or an error with the code not_found.
type RecordSource func(ctx context.Context, name string) ([]byte, error)

// Deps are the dependencies and settings of the routing API.
type Deps struct {
	Pinset   Pinset
	Reports  Reports
	Node     Node
	Denied   Denylist
	Records  []RecordSource
	Gateways []multiaddr.Multiaddr // HTTP addresses that serve the entire cluster
	// Restrictions are this peer's. A private peer names no nodes and does not read the pinset.
	Restrictions api.Restrictions
	// FilterPrivate omits the addresses of nodes that are not on the internet.
	FilterPrivate bool
	// Above, if set, returns pins that are known to contain a block.
	Above func(cid.Cid) []cid.Cid
}

// router implements the lookups of boxo's server.
type router struct {
	server.DelegatedRouter // nil: handler refuses the requests that would call its other methods
	Deps
	gateways []peer.AddrInfo
}

// New returns the handler of /routing/v1. Credentials, CORS and rate limits are left to the gateway.
func New(deps Deps) http.Handler {
	r := &router{Deps: deps}
	for _, addr := range deps.Gateways {
		r.gateways = append(r.gateways, peer.AddrInfo{ID: gatewayID(addr), Addrs: []multiaddr.Multiaddr{addr}})
	}
	return handler{next: server.Handler(r, server.WithStreamingRecordsLimit(server.DefaultRecordsLimit)),
		authenticated: deps.Restrictions.GatewayAuth}
}
