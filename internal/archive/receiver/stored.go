package receiver

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

const (
	// A peer gets lookupTime, and lookupTimePerBlock for each block, to say which of them it has.
	lookupTime         = time.Second
	lookupTimePerBlock = 3 * time.Millisecond
	// readTimeout is how long the other peers may take to send the next block.
	readTimeout = 10 * time.Second
)

// stored returns those CIDs of body whose blocks some peer has. It neither verifies nor protects them.
func (r Receiver) stored(ctx context.Context, body []byte) (found []api.Cid, _ error) {
	cids, err := parseCids(body, ops.MaxRestoreBlocks)
	if err != nil {
		return nil, err
	}
	asked := make([]api.Cid, len(cids))
	for i, c := range cids {
		asked[i] = api.NewCid(c)
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime+time.Duration(len(cids))*lookupTimePerBlock)
	defer cancel()
	up := r.Peers.Up()
	answers := make([][]bool, len(up))
	var calls sync.WaitGroup
	for i, id := range up {
		calls.Go(func() { answers[i], _ = r.Peers.At(id).Has(ctx, asked) }) // the blocks of a silent peer are sent again
	}
	calls.Wait()
	for i, c := range asked {
		if slices.ContainsFunc(answers, func(has []bool) bool { return i < len(has) && has[i] }) {
			found = append(found, c)
		}
	}
	return found, nil
}

// peersWith returns the peers that have blocks of a sample, those with most first.
func (r Receiver) peersWith(ctx context.Context, sample []api.Cid) []peer.ID {
	if len(sample) == 0 {
		return nil
	}
	cids := make([]cid.Cid, len(sample))
	for i, c := range sample {
		cids[i] = c.Cid
	}
	return r.Peers.Locate(ctx, cids)
}

// blocksOf yields the blocks of a request, and reads from the cluster those that it only refers to. They are then
// verified and written like the others, so a GC can fail the request, but cannot leave a pin incomplete (INV-KEPT).
func (r Receiver) blocksOf(ctx context.Context, request wire.Request) iter.Seq2[api.Block, error] {
	others := peerread.New(peerread.Options{NewSession: r.NewSession, Timeout: readTimeout})
	return request.Blocks(func(wanted []api.Block) (err error) {
		var remote []cid.Cid
		for i, block := range wanted {
			if wanted[i].Data, err = r.LocalBlock(ctx, block.Cid.Cid); err != nil {
				remote = append(remote, block.Cid.Cid)
			}
		}
		results := others.Read(ctx, remote)
		for i, block := range wanted {
			switch result := results[block.Cid.Cid]; {
			case result == nil:
			case result.Err != nil:
				return api.Errorf(api.CodeNotFound, "the cluster cannot read block %s, which the request refers to; send its data: %s", block.Cid, result.Err.Error())
			default:
				wanted[i].Data = result.Block.RawData()
			}
		}
		return nil
	})
}
