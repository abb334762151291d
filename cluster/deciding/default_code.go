package deciding

import (
	"cmp"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
)

// defaultForm returns the namespace's erasure code if an add of whole copies gets it, or "". The meter does the same
// for a pin by CID.
func (c *Decider) defaultForm(w *claimWrite) api.Form {
	if w.req.Size == 0 {
		return ""
	}
	namespace, _ := c.deps.State.Namespace(w.claim.Namespace)
	if namespace.Erasure == "" || cmp.Or(w.had, api.FormWhole) != api.FormWhole {
		return ""
	}
	own := w.set.Of(namespace.Name)
	options, _ := api.MergeClaims(append(slices.Clip(own), *w.claim))
	added := api.Claim{Namespace: namespace.Name, ID: w.claim.ID, Options: w.req.Options, Pending: true}
	if defaultcode.Form(namespace, api.Pin{PinOptions: options}, append(own, added), w.req.Size, len(w.by.members())) == nil {
		return ""
	}
	return api.Form(namespace.Erasure)
}

// withNamedHolders makes the replication of a claim that names holders its own. The names are not stored, so the
// namespace's code would otherwise replace those copies.
func withNamedHolders(open api.Inherited, namespace api.Namespace, holders []peer.ID) api.Inherited {
	open.Replication = open.Replication && (len(holders) == 0 || namespace.Erasure == "")
	return open
}
