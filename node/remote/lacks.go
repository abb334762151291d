package remote

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Lacks lists the capabilities that an external node does not have, each with the reason and an
// alternative. The conformance suite skips exactly these.
var Lacks = map[contract.Capability]string{
	contract.CollectBesideFetch: "Kubo's GC and its pinning block each other; the peer starts GC only when no fetch is running",
	contract.KeepWanted:         "Kubo keeps only pinned blocks; added blocks are pinned temporarily until the add's own pin exists",
	contract.BoundSpace:         "Kubo does not enforce Datastore.StorageMax; a peer whose node exceeds it is allocated no more pins",
	contract.FindDamage:         "the external node manages its own disk; check it there with 'ipfs repo verify' (--heal repairs)",
	contract.KeepLevels:         "Kubo can pin only a whole DAG or a single block; allocate the pin to peers with an embedded IPFS node",
	contract.LeavePins: "an external node may hold pins of others, and Kubo unpins a CID to rename its pin; " +
		"list the pins there with 'ipfs pin ls --names'",
	contract.Mounts:       "this peer uses an external IPFS node; mount its content there with 'ipfs mount'",
	contract.ServeGateway: "this peer uses an external IPFS node; use the gateway of that node",
}

func unsupported(what contract.Capability) error {
	return api.Errorf(api.CodeUnsupported, "%s", Lacks[what])
}
