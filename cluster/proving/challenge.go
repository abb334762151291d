package proving

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/proof"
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
	if !isUnlimited(pin.Stored()) {
		return in
	}
	ctx, cancel := context.WithTimeout(ctx, descentTimeout)
	defer cancel()
	if layout.Of(pin).Coded() {
		in.From = p.manifestOf(ctx, pin)
	} else if from, err := proof.RandomStart(ctx, pin.Cid.Cid, p.deps.Node.LocalBlock); err == nil && from.Defined() {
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

// maxStatement is the size limit in bytes of a peer's signed answer, above that of any valid one.
// It bounds the memory of proofs, which are kept and passed on.
const maxStatement = 16 << 10

// outcome is the result of a challenge.
type outcome int

const (
	inconclusive outcome = iota // the peer is unreachable or cannot answer
	passed                      // the peer proved the pin, or does not claim to have it
	failed                      // the peer claims the pin but did not prove it
)

// challenge sends a challenge to holders, verifies the answers and returns an outcome for each.
func (p *Prover) challenge(ctx context.Context, pin api.Pin, in api.Challenge,
	holders []peer.ID) (out api.Proof, result []outcome, err error) {
	entire := in.Mode == ""
	if !layout.Of(pin).StoresBlocks() {
		pin, in.Mode = pin.Stored(), api.ModeDirect
	}
	out = api.Proof{Cid: in.Root(), Mode: modeOf(pin), Nonce: in.Nonce, Peers: make([]api.PeerProof, len(holders))}
	result = make([]outcome, len(holders))
	applied := make([]uint64, len(holders)) // each holder's log index before it answers
	var wg sync.WaitGroup
	for i, holder := range holders {
		view, _ := p.deps.Peers.View(holder)
		applied[i] = view.Report.Applied
		wg.Go(func() { out.Peers[i], result[i] = p.collectAnswer(ctx, holder, in, out.Mode) })
	}
	wg.Wait()
	// Read the sampled blocks only after the holders have answered: the read fetches and stores missing
	// blocks, which would let this peer pass its own challenge. It does not occupy one of p.slots,
	// because it may wait for blocks that no peer has.
	if out.Blocks, err = proof.Sample(ctx, out.Cid.Cid, out.Mode, out.Nonce, p.sampleReader(pin)); errors.Is(err, errWithheld) {
		p.judgeWithheld(ctx, pin, out.Peers, result, err)
		return out, result, nil
	} else if err != nil {
		return out, nil, err
	}
	proven, err := proof.Verify(out)
	if err != nil {
		return out, nil, err
	}
	for i, one := range proven {
		if out.Peers[i].Error = one.Error; len(out.Peers[i].Statement) > 0 && one.Error != "" {
			result[i] = p.judgeMismatch(ctx, pin, out, out.Peers[i], applied[i])
		}
		switch {
		case len(out.Peers[i].Statement) == 0:
		case result[i] == passed:
			out.Peers[i].Error = ""
		case result[i] == failed:
			if err := p.requestRepair(ctx, one.Peer, pin.Cid); err != nil {
				p.deps.Logger.Warn("cannot start a repair on a peer that failed a storage proof",
					"peer", one.Peer, "cid", pin.Cid, "err", err)
			}
		}
		if entire || result[i] == failed { // a proof of part of the pin does not clear a failure
			p.failed.record(one.Peer, pin.Cid, result[i], out.Peers[i].Error)
		}
	}
	return out, result, nil
}

// sampleReader reads the blocks that answers are compared with, from any node. If this peer
// reports the pin as pinned and lacks one of them, it first has the pin checked and repaired:
// the fetch would hide the loss.
func (p *Prover) sampleReader(pin api.Pin) func(context.Context, cid.Cid) ([]byte, error) {
	status, err := p.statusOf(pin)
	pinned := err == nil && pin.AllocatedTo(p.deps.Self) && status.Status == api.StatusPinned
	return func(ctx context.Context, c cid.Cid) ([]byte, error) {
		if pinned {
			data, err := p.deps.Node.LocalBlock(ctx, c)
			if err == nil {
				return data, nil
			}
			pinned = false
			if _, err := p.deps.Tracker.Recover(pin.Cid.Cid); err != nil {
				p.deps.Logger.Warn("a block of a pinned CID is unreadable, and the repair of its pin cannot be started", "cid", pin.Cid, "block", c, "err", err)
			}
		}
		switch form := layout.Of(pin); {
		case form.Coded():
			return p.shardBlock(ctx, pin, c)
		case form.IsPart():
			return p.readInShards(ctx, c)
		}
		return p.deps.Node.Block(ctx, c)
	}
}

// collectAnswer gets one holder's answer without verifying its statement.
func (p *Prover) collectAnswer(ctx context.Context, holder peer.ID, in api.Challenge, mode api.PinMode) (api.PeerProof, outcome) {
	ctx, cancel := context.WithTimeout(ctx, p.deps.Timeout)
	defer cancel()
	out := api.PeerProof{Peer: holder, PeerName: p.deps.Peers.NameOf(holder)}
	answer, err := p.sendChallenge(ctx, holder, in)
	evades := false
	if err == nil && isEmpty(answer) && p.claimsPinned(ctx, holder, in.Cid, mode) {
		answer, err = p.sendChallenge(ctx, holder, in) // the pin may have just completed
		evades = err == nil && isEmpty(answer)
	}
	if len(answer.Statement) > maxStatement {
		out.Error = "the peer sent an oversized storage proof of " + humanize.IBytes(uint64(len(answer.Statement)))
		return out, failed
	}
	out.Statement = answer.Statement
	switch {
	case api.CodeOf(err) == api.CodeUnavailable:
		out.Error = "the peer does not answer" // omit its address: proofs are shared with third parties
		return out, inconclusive
	case err != nil:
		out.Error = err.Error()
		return out, inconclusive
	case answer.Missing.Defined():
		out.Error = "block " + answer.Missing.String() + " is missing and is being fetched again"
		return out, failed
	case evades:
		out.Error = "the peer reports the pin as pinned but sends no proof"
		return out, failed
	case isEmpty(answer):
		out.Error = "the peer has no complete copy yet: its status is " + answer.Status.String()
	}
	return out, passed
}

// isEmpty reports whether an answer has neither a signed statement nor the CID of a missing block.
func isEmpty(answer api.ChallengeAnswer) bool {
	return len(answer.Statement) == 0 && !answer.Missing.Defined()
}

func (p *Prover) sendChallenge(ctx context.Context, holder peer.ID, in api.Challenge) (answer api.ChallengeAnswer, err error) {
	if holder == p.deps.Self {
		return p.LocalProve(ctx, in)
	}
	err = p.deps.Peers.Ask(ctx, holder, func() error {
		answer, err = p.deps.Remote.Prove(ctx, holder, in)
		return err
	})
	return answer, err
}

// claimsPinned reports whether another peer's ordinary status for c is pinned in the given mode.
func (p *Prover) claimsPinned(ctx context.Context, holder peer.ID, c api.Cid, mode api.PinMode) bool {
	if holder == p.deps.Self {
		return false
	}
	var info api.PinInfo
	err := p.deps.Peers.Ask(ctx, holder, func() (err error) {
		info, err = p.deps.Remote.Status(ctx, holder, c)
		return err
	})
	return err == nil && info.Status == api.StatusPinned && stores(info, mode)
}

// requestRepair makes a peer verify a pin block by block.
func (p *Prover) requestRepair(ctx context.Context, at peer.ID, c api.Cid) error {
	if at == p.deps.Self {
		_, err := p.deps.Tracker.Recover(c.Cid)
		return err
	}
	return p.deps.Peers.Ask(ctx, at, func() error {
		_, err := p.deps.Remote.Recover(ctx, at, c)
		return err
	})
}
