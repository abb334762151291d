package proving

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/proof"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// lowerTime is for how long a block to begin at is looked for: that may take thousands of
// reads, and a disk may be slow.
const lowerTime = 10 * time.Second

// hearTime is within what this peer hears of a change that another one knows already.
const hearTime = 2 * time.Second

// anywhere is a question about a pin that may be about any of its blocks, however deep they
// are, if this peer has the pin, too, and finds one in time. Else it begins at the root.
func (p *Prover) anywhere(ctx context.Context, pin api.Pin) api.Challenge {
	in := api.Challenge{Cid: pin.Cid, Nonce: rand.Text()}
	if !whole(pin) {
		return in
	}
	ctx, cancel := context.WithTimeout(ctx, lowerTime)
	defer cancel()
	if from, err := proof.Lower(ctx, pin.Cid.Cid, p.deps.Node.LocalBlock); err == nil && from.Defined() {
		in.From = api.NewCid(from)
	}
	return in
}

// whole says whether a pin keeps all that is below its root. Of another a question can begin
// nowhere else: below its levels nobody has to have anything.
func whole(pin api.Pin) bool { return modeOf(pin).MaxDepth() < 0 }

// otherwise judges a statement that is not about what was asked for. Peers of earlier versions
// show a pin from its root on, wherever the question begins: that is as good. Who shows it as
// it would be in another mode is silent as long as the mode may have been changed, and one of the
// two peers does not know yet. So is who cannot be judged, because the blocks are not to be had.
// applied is what the peer had of the log before it was asked.
func (p *Prover) otherwise(ctx context.Context, pin api.Pin, shown api.Proof, one api.PeerProof, applied uint64) outcome {
	mode := proof.ModeOf(one.Statement)
	if mode == "" || mode == shown.Mode && shown.Cid.Equals(pin.Cid.Cid) {
		return failed
	}
	if mode != shown.Mode && applied >= pin.Revision && p.remains(ctx, pin) {
		return failed
	}
	again := api.Proof{Cid: pin.Cid, Mode: mode, Nonce: shown.Nonce, Peers: []api.PeerProof{one}}
	var err error
	if again.Blocks, err = proof.Sample(ctx, pin.Cid.Cid, mode, shown.Nonce, p.sampleReader(pin)); err != nil {
		return silent
	}
	proven, err := proof.Verify(again)
	switch {
	case err != nil:
		return silent
	case proven[0].Error != "":
		return failed
	case mode != shown.Mode:
		return silent
	}
	return honest
}

// remains says whether a pin is the same still after this peer has had time to hear of a change.
func (p *Prover) remains(ctx context.Context, pin api.Pin) bool {
	if !backoff.Sleep(ctx, hearTime) {
		return false
	}
	now, exists, err := p.deps.State.Get(pin.Cid.Cid)
	return err == nil && exists && now.Revision == pin.Revision
}
