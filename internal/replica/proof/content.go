package proof

import (
	"context"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// InShard returns the CID under which a shard lists a block. A sample from there is that block alone.
func InShard(c cid.Cid) api.Cid { return api.NewCid(cid.NewCidV1(cid.Raw, c.Hash())) }

// verifyContent adds the holders of shards to the results of the holders of the root. A peer has one result, which
// is an error if any of its statements is.
func verifyContent(p api.Proof, out []api.Proven, budget *int64) ([]api.Proven, error) {
	if err := checkMode(p.Content.Mode); err != nil {
		return nil, err
	}
	held, at := map[cid.Cid]api.HeldBlock{}, map[peer.ID]int{}
	for _, block := range p.Content.Blocks {
		held[block.Cid.Cid] = block
	}
	for i, one := range out {
		at[one.Peer] = i
	}
	blocks, err := Sample(context.Background(), p.Cid.Cid, p.Content.Mode, p.Nonce, func(_ context.Context, c cid.Cid) ([]byte, error) {
		block, included := held[c]
		if !included {
			return nil, errNotIncluded(c)
		}
		proven, err := verifyHeld(block, p.Nonce, budget)
		for _, one := range proven {
			one.Cid = p.Cid
			if i, listed := at[one.Peer]; !listed {
				at[one.Peer], out = len(out), append(out, one)
			} else if one.Error != "" && out[i].Error == "" {
				out[i] = one
			}
		}
		return block.Data, err
	})
	if err != nil {
		return nil, err
	}
	note := coverageNote(p.Content.Mode, blocks)
	for i := range out {
		if out[i].InShards = true; out[i].Error == "" {
			out[i].Partly = note
		}
	}
	return out, nil
}

// verifyHeld checks one block, and the statements of its holders.
func verifyHeld(block api.HeldBlock, nonce string, budget *int64) ([]api.Proven, error) {
	if len(block.Peers) == 0 {
		return nil, api.Errorf(api.CodeInvalid, "the proof lists no holder of block %s", block.Cid)
	}
	if err := checkSize(block.Cid.Cid, block.Data); err != nil {
		return nil, err
	}
	raw := InShard(block.Cid.Cid)
	return verifySample(api.Proof{Cid: raw, Mode: api.ModeRecursive, Nonce: nonce,
		Blocks: []api.ProofBlock{{Cid: raw, Data: block.Data}}, Peers: block.Peers}, budget)
}
