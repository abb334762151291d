package cidform

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Pinset reads the pins that the caller may see.
type Pinset interface {
	Allocation(context.Context, api.Cid) (api.Pin, error)
}

// Hint names the other version of c if only that one is pinned, and is "" otherwise. It does not
// contain c, because scripts search the output of commands for it.
func Hint(ctx context.Context, pins Pinset, c api.Cid) string {
	other, exists := Other(c.Cid)
	if !exists {
		return ""
	}
	if _, err := pins.Allocation(ctx, api.NewCid(other)); err != nil {
		return ""
	}
	if _, err := pins.Allocation(ctx, c); api.CodeOf(err) != api.CodeNotFound {
		return ""
	}
	return fmt.Sprintf("the same content is pinned under its CIDv%d, %s; use that form", other.Version(), other)
}

// Other returns the CIDv1 of a CIDv0 and the reverse. Most kinds of CIDv1 have no CIDv0.
func Other(c cid.Cid) (other cid.Cid, exists bool) {
	if !c.Defined() {
		return cid.Undef, false
	}
	if p := c.Prefix(); p.Codec != cid.DagProtobuf || p.MhType != multihash.SHA2_256 || p.MhLength != sha256.Size {
		return cid.Undef, false
	}
	if c.Version() == 0 {
		return cid.NewCidV1(cid.DagProtobuf, c.Hash()), true
	}
	return cid.NewCidV0(c.Hash()), true
}
