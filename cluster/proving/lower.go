package proving

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/proof"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// descentTimeout bounds the search for a deep starting block, which can take thousands of reads.
const descentTimeout = 10 * time.Second

// replicationDelay is the time allowed for this peer to apply a change that another peer already has.
const replicationDelay = 2 * time.Second

// newChallenge creates a challenge that can reach blocks at any depth, if this peer has the pin and
// finds a starting block in time. Otherwise the challenge starts at the root.
func (p *Prover) newChallenge(ctx context.Context, pin api.Pin) api.Challenge {
	in := api.Challenge{Cid: pin.Cid, Nonce: rand.Text()}
	if !isUnlimited(pin) {
		return in
	}
	ctx, cancel := context.WithTimeout(ctx, descentTimeout)
	defer cancel()
	if from, err := proof.RandomStart(ctx, pin.Cid.Cid, p.deps.Node.LocalBlock); err == nil && from.Defined() {
		in.From = api.NewCid(from)
	}
	return in
}

// isUnlimited reports whether pin has no depth limit. A depth-limited pin must be challenged from its root.
func isUnlimited(pin api.Pin) bool { return modeOf(pin).MaxDepth() < 0 }

// judgeMismatch judges a statement that does not match the challenge. Older peers always answer
// from the root, which is accepted. A statement for another mode is inconclusive while the two
// peers may disagree about a recent mode change, and so is one whose blocks cannot be fetched.
// applied is the peer's log index before the challenge.
func (p *Prover) judgeMismatch(ctx context.Context, pin api.Pin, expected api.Proof, one api.PeerProof, applied uint64) outcome {
	mode := proof.ModeOf(one.Statement)
	if mode == "" || mode == expected.Mode && expected.Cid.Equals(pin.Cid.Cid) {
		return failed
	}
	if mode != expected.Mode && applied >= pin.Revision && p.staysUnchanged(ctx, pin) {
		return failed
	}
	again := api.Proof{Cid: pin.Cid, Mode: mode, Nonce: expected.Nonce, Peers: []api.PeerProof{one}}
	var err error
	if again.Blocks, err = proof.Sample(ctx, pin.Cid.Cid, mode, expected.Nonce, p.sampleReader(pin)); err != nil {
		return inconclusive
	}
	proven, err := proof.Verify(again)
	switch {
	case err != nil:
		return inconclusive
	case proven[0].Error != "":
		return failed
	case mode != expected.Mode:
		return inconclusive
	}
	return passed
}

// staysUnchanged waits for replicationDelay and reports whether pin still has the same revision.
func (p *Prover) staysUnchanged(ctx context.Context, pin api.Pin) bool {
	if !backoff.Sleep(ctx, replicationDelay) {
		return false
	}
	now, exists, err := p.deps.State.Get(pin.Cid.Cid)
	return err == nil && exists && now.Revision == pin.Revision
}
