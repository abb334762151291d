package proving

import (
	"cmp"
	"context"
	"crypto/rand"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/proof"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Node reads blocks.
type Node interface {
	// LocalBlock reads from local storage only. It returns not_found for a missing or corrupt block.
	LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error)
	// Block reads from local storage or else from a connected node.
	Block(ctx context.Context, c cid.Cid) ([]byte, error)
}

// Tracker is the local pin tracker.
type Tracker interface {
	StatusAll(q api.StatusQuery) iter.Seq2[api.PinInfo, error]
	Recover(c cid.Cid) (bool, error)
}

// Remote calls other peers.
type Remote interface {
	Prove(ctx context.Context, to peer.ID, in api.Challenge) (api.ChallengeAnswer, error)
	Recover(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error)
	Status(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error)
}

// Deps holds the dependencies of a Prover.
type Deps struct {
	Self    peer.ID
	Key     crypto.PrivKey // this peer's key; without it the peer cannot answer challenges
	State   *state.Pinset
	Node    Node
	Tracker Tracker
	Remote  Remote
	Peers   *peers.Peers
	Timeout time.Duration // bounds a call to another peer
	Wall    func() time.Time
	Logger  *slog.Logger
}

// Prover answers storage challenges and sends them to other peers.
type Prover struct {
	deps        Deps
	slots       chan struct{} // limits concurrent answers
	failed      failures
	drawCursors sync.Map // peer.ID to the api.Cid where its last draw stopped; see maxPrefixes
}

// maxConcurrentAnswers limits the challenges answered at a time. Each reads several megabytes.
const maxConcurrentAnswers = 2

// New returns a Prover. Call Run to start sending challenges.
func New(deps Deps) *Prover {
	return &Prover{deps: deps, slots: make(chan struct{}, maxConcurrentAnswers)}
}

// LocalProve answers a challenge for a pin that this peer reports as pinned. A missing block
// triggers a repair of the pin. Errors: invalid; not_found if the pin is not allocated here;
// unsupported if this peer has no key.
func (p *Prover) LocalProve(ctx context.Context, in api.Challenge) (api.ChallengeAnswer, error) {
	if err := in.Validate(); err != nil {
		return api.ChallengeAnswer{}, err
	}
	if p.deps.Key == nil {
		return api.ChallengeAnswer{}, api.Errorf(api.CodeUnsupported, "this peer has no key to sign storage proofs with")
	}
	pin, exists, err := p.deps.State.Get(in.Cid.Cid)
	if err != nil {
		return api.ChallengeAnswer{}, err
	}
	if !exists || !pin.AllocatedTo(p.deps.Self) {
		return api.ChallengeAnswer{}, api.Errorf(api.CodeNotFound, "this peer does not hold %s", in.Cid)
	}
	status, err := p.statusOf(pin)
	if err != nil || status.Status != api.StatusPinned {
		return api.ChallengeAnswer{Status: status.Status}, err
	}
	if !isUnlimited(pin) { // the challenger may not know of a new depth limit yet
		in.From = api.Cid{}
	}
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-ctx.Done():
		return api.ChallengeAnswer{}, ctx.Err()
	}
	var missing cid.Cid
	blocks, err := proof.Sample(ctx, in.Root().Cid, modeOf(pin), in.Nonce, func(ctx context.Context, c cid.Cid) ([]byte, error) {
		data, err := p.deps.Node.LocalBlock(ctx, c)
		if api.CodeOf(err) == api.CodeNotFound {
			missing = c
		}
		return data, err
	})
	if missing.Defined() {
		_, err := p.deps.Tracker.Recover(in.Cid.Cid)
		return api.ChallengeAnswer{Status: api.StatusPinned, Missing: api.NewCid(missing)}, err
	}
	if err != nil {
		return api.ChallengeAnswer{}, err
	}
	if in.From.Defined() { // totals are known only for the entire pin
		status.Blocks, status.Bytes = 0, 0
	}
	signed, err := proof.Sign(p.deps.Key, proof.Statement{Cid: in.Root(), Mode: modeOf(pin), Nonce: in.Nonce,
		At: p.deps.Wall().Round(0).UTC(), Blocks: status.Blocks, Bytes: status.Bytes}, blocks)
	return api.ChallengeAnswer{Status: api.StatusPinned, Statement: signed}, err
}

// statusOf returns the local status of pin. A copy pinned to less depth than is now required counts as
// queued.
func (p *Prover) statusOf(pin api.Pin) (status api.PinInfo, err error) {
	for status, err = range p.deps.Tracker.StatusAll(api.StatusQuery{Cids: []api.Cid{pin.Cid}}) {
		if err != nil {
			return status, err
		}
	}
	if status.Status == api.StatusPinned && !status.Mode.Covers(modeOf(pin)) {
		status.Status = api.StatusPinQueued
	}
	return status, nil
}

func modeOf(pin api.Pin) api.PinMode { return cmp.Or(pin.Mode, api.ModeRecursive) }

// Prove challenges all holders of a pin. The caller may supply a nonce that no peer could have
// predicted; an empty one is generated. Errors: invalid; not_found if the CID is not pinned or no
// reachable peer has the sampled blocks.
func (p *Prover) Prove(ctx context.Context, in api.Challenge) (api.Proof, error) {
	if in.Nonce == "" {
		in.Nonce = rand.Text()
	}
	if err := in.Validate(); err != nil {
		return api.Proof{}, err
	}
	pin, exists, err := p.deps.State.Get(in.Cid.Cid)
	if err != nil {
		return api.Proof{}, err
	}
	if !exists {
		return api.Proof{}, api.Errorf(api.CodeNotFound, "%s is not part of the pinset", in.Cid)
	}
	report, _, err := p.challenge(ctx, pin, api.Challenge{Cid: pin.Cid, Nonce: in.Nonce}, slices.DeleteFunc(p.deps.Peers.Members(), func(id peer.ID) bool { return !pin.AllocatedTo(id) }))
	return report, err
}

// challenge sends a challenge to holders, verifies the answers and returns an outcome for each.
func (p *Prover) challenge(ctx context.Context, pin api.Pin, in api.Challenge, holders []peer.ID) (out api.Proof, result []outcome, err error) {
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
	// Read the sample after the answers: reading stores missing blocks, with which this peer would pass
	// its own challenge. It takes no slot, because it may wait for blocks that no peer has.
	if out.Blocks, err = proof.Sample(ctx, out.Cid.Cid, out.Mode, out.Nonce, p.sampleReader(pin)); err != nil {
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
				p.deps.Logger.Warn("cannot start a repair on a peer that failed a storage proof", "peer", one.Peer, "cid", pin.Cid, "err", err)
			}
		}
		p.failed.record(one.Peer, pin.Cid, result[i], out.Peers[i].Error)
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
				p.deps.Logger.Warn("cannot read a pinned block or start a repair of its pin", "cid", pin.Cid, "block", c, "err", err)
			}
		}
		return p.deps.Node.Block(ctx, c)
	}
}

// maxStatement exceeds the size of any valid statement. It bounds the memory of proofs, which are
// kept and passed on.
const maxStatement = 16 << 10

// outcome is the result of a challenge.
type outcome int

const (
	inconclusive outcome = iota // the peer is unreachable or cannot answer
	passed                      // the peer proved the pin, or does not claim to have it
	failed                      // the peer claims the pin but did not prove it
)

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
		out.Error = "the peer sent an oversized statement of " + humanize.IBytes(uint64(len(answer.Statement)))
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

// isEmpty reports whether an answer has neither a statement nor a missing block.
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
	return err == nil && info.Status == api.StatusPinned && info.Mode.Covers(mode)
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
