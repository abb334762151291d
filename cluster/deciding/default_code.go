package deciding

import (
	"cmp"
	"math"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
)

// defaultForm returns the namespace's erasure code if a write of whole copies whose size is known gets it, or "". The
// meter does the same for the others.
func (c *Decider) defaultForm(w *claimWrite) api.Form {
	size := w.req.Size
	if size == 0 && w.had == "" && !w.claim.Pending { // the cluster has the content for another namespace
		size = w.claim.Bytes
	}
	if size == 0 {
		return ""
	}
	return c.codeAt(w, size)
}

// needsSize reports whether a claim of the default namespace must be measured, which only its erasure code depends
// on. The meter of an earlier release would leave it pending.
func (c *Decider) needsSize(w *claimWrite) bool {
	return w.claim.Namespace == api.DefaultNamespace && w.req.Size == 0 && w.set.RecordsForms && c.codeAt(w, math.MaxUint64) != ""
}

// codeAt returns the namespace's erasure code if a write gets it at a size, or "".
func (c *Decider) codeAt(w *claimWrite, size uint64) api.Form {
	namespace, _ := c.deps.State.Namespace(w.claim.Namespace)
	if namespace.Erasure == "" || cmp.Or(w.had, api.FormWhole) != api.FormWhole {
		return ""
	}
	own := w.set.Of(namespace.Name)
	options, _ := api.MergeClaims(append(slices.Clip(own), w.claim))
	added := api.Claim{Namespace: namespace.Name, ID: w.claim.ID, Options: w.req.Options, Pending: true}
	if !defaultcode.Gives(namespace, options, append(own, added), size, len(w.by.members())) {
		return ""
	}
	return api.Form(namespace.Erasure)
}

// withNamedHolders makes the replication of a claim that names or prefers holders its own. The namespace's
// code would otherwise replace those copies.
func withNamedHolders(open api.Inherited, namespace api.Namespace, holders []peer.ID) api.Inherited {
	open.Replication = open.Replication && (len(holders) == 0 || namespace.Erasure == "")
	return open
}
