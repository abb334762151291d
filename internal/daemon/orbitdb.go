package daemon

import (
	"github.com/holdfast-ipfs/holdfast/internal/apps/orbitdb"
	"github.com/holdfast-ipfs/holdfast/internal/http/tenancy"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/node/remote"
)

// The OrbitDB service finds out at run time whether its node connects to origins.
var _, _ orbitdb.Connector = (*node.Node)(nil), (*remote.Node)(nil)

func (d *Daemon) orbitDB(service *tenancy.Service) *orbitdb.Service {
	return orbitdb.New(orbitdb.Deps{Cluster: service, Node: d.node, Namespace: d.state.Namespace})
}
