package claims

import (
	"context"
	"crypto/sha256"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// lastHash sorts after the multihashes of all real hash functions: it has the highest code and no digest.
const lastHash = "\xff\xff\xff\xff\xff\xff\xff\xff\x7f\x00"

// Forms returns the CIDs under which the block c can be in the pinset: its CIDv0, and a CIDv1 for each
// codec that any pin has. Pins are ordered by version and codec, so this takes one seek per codec.
func Forms(ctx context.Context, pinset *state.Pinset, c api.Cid) (forms []api.Cid, _ error) {
	if p := c.Prefix(); p.MhType == multihash.SHA2_256 && p.MhLength == sha256.Size {
		forms = append(forms, api.NewCid(cid.NewCidV0(c.Hash())))
	}
	for after := (api.Cid{}); ; {
		var next api.Cid
		for pin, err := range pinset.Select(ctx, api.PinFilter{After: after, Limit: 1}) {
			if err != nil {
				return nil, err
			}
			next = pin.Cid
		}
		switch {
		case !next.Defined() || next.Version() == 0: // version 0 sorts last
			return forms, nil
		case after.Defined() && next.Type() == after.Type():
			after = next
		default:
			forms = append(forms, api.NewCid(cid.NewCidV1(next.Type(), c.Hash())))
			after = api.NewCid(cid.NewCidV1(next.Type(), multihash.Multihash(lastHash)))
		}
	}
}
