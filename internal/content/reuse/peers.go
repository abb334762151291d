package reuse

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// locateTimeout is how long Locate waits for a silent peer.
const locateTimeout = time.Second

// Peer is the Server of some peer. One of an earlier release fails with api.CodeUnsupported.
//
// Keep, Copy and Survey protect blocks only under the lease of the caller's block stream. So the peer must
// have acknowledged a batch before the call, and the result holds once it has flushed that same stream. The
// call names that lease, or passes zero if the peer has not named it.
type Peer interface {
	Has(context.Context, []api.Cid) ([]bool, error)
	Keep(context.Context, writeowner.ID, []api.Cid) ([]bool, error)
	Copy(context.Context, CopyRequest) ([]bool, error)
	Survey(context.Context, Survey) iter.Seq2[Finding, error]
	Confirm(context.Context, PinRevision) (bool, error)
}

// Peers reaches the members of the cluster, including this peer.
type Peers struct {
	At func(peer.ID) Peer
	Up func() []peer.ID // the members that are not known to be down
	// Pinset is needed only by Verify.
	Pinset Pinset
}

// Locate returns the peers that have some of the blocks, those with most first. It returns none if
// one of the blocks is found nowhere.
func (p *Peers) Locate(ctx context.Context, cids []cid.Cid) []peer.ID {
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	asked := make([]api.Cid, len(cids))
	for i, c := range cids {
		asked[i] = api.NewCid(c)
	}
	type answer struct {
		from peer.ID
		has  []bool
	}
	up := p.Up()
	answers := make(chan answer)
	for _, id := range up {
		go func() {
			has, err := p.At(id).Has(ctx, asked)
			if err != nil || len(has) != len(asked) {
				has = nil
			}
			answers <- answer{id, has}
		}()
	}
	found, counts := make([]bool, len(cids)), map[peer.ID]int{}
	for range up {
		a := <-answers
		for i, has := range a.has {
			if has {
				found[i] = true
				counts[a.from]++
			}
		}
	}
	if slices.Contains(found, false) {
		return nil
	}
	up = slices.DeleteFunc(slices.Clone(up), func(id peer.ID) bool { return counts[id] == 0 })
	slices.SortStableFunc(up, func(a, b peer.ID) int { return counts[b] - counts[a] })
	return up
}
