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

// Node has blocks.
type Node interface {
	// LocalBlock reads one of this node alone; not_found: it is not there, or damaged.
	LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error)
	// Block reads one of this node, or else of a connected one.
	Block(ctx context.Context, c cid.Cid) ([]byte, error)
}

// Tracker says what this peer calls pinned, and looks at it again.
type Tracker interface {
	StatusAll(q api.StatusQuery) iter.Seq2[api.PinInfo, error]
	Recover(c cid.Cid) (bool, error)
}

// Remote asks other peers.
type Remote interface {
	Prove(ctx context.Context, to peer.ID, in api.Challenge) (api.ChallengeAnswer, error)
	Recover(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error)
	Status(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error)
}

// Deps are what proofs are made with.
type Deps struct {
	Self    peer.ID
	Key     crypto.PrivKey // of this peer; nil: it cannot sign
	State   *state.Pinset
	Node    Node
	Tracker Tracker
	Remote  Remote
	Peers   *peers.Peers
	Timeout time.Duration // bounds a question to another peer
	Wall    func() time.Time
	Logger  *slog.Logger
}

// Prover shows what this peer has, and asks others for the same.
type Prover struct {
	deps   Deps
	turns  chan struct{} // has room for the samples that are read for others at a time
	failed failures
	drawn  sync.Map // by peer, the api.Cid at which a draw has stopped: see mostForms
}

// atOnce is how many samples a peer reads at a time for those who ask it: each is some
// megabytes.
const atOnce = 2

// New returns the proofs of one peer; it starts nothing.
func New(deps Deps) *Prover { return &Prover{deps: deps, turns: make(chan struct{}, atOnce)} }

// LocalProve shows that this peer has a pin that it calls pinned. Where it does not have a
// block, the pin is looked at and fetched again. Errors: invalid; not_found, if the
// pinset asks nothing of this peer; unsupported, if it has no key.
func (p *Prover) LocalProve(ctx context.Context, in api.Challenge) (api.ChallengeAnswer, error) {
	if err := in.Validate(); err != nil {
		return api.ChallengeAnswer{}, err
	}
	if p.deps.Key == nil {
		return api.ChallengeAnswer{}, api.Errorf(api.CodeUnsupported, "this peer has no key to sign with")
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
	if !whole(pin) { // who asks may not know yet that it keeps less now
		in.From = api.Cid{}
	}
	select {
	case p.turns <- struct{}{}:
		defer func() { <-p.turns }()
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
	if in.From.Defined() { // nobody counts what is below a block
		status.Blocks, status.Bytes = 0, 0
	}
	signed, err := proof.Sign(p.deps.Key, proof.Statement{Cid: in.Root(), Mode: modeOf(pin), Nonce: in.Nonce,
		At: p.deps.Wall().Round(0).UTC(), Blocks: status.Blocks, Bytes: status.Bytes}, blocks)
	return api.ChallengeAnswer{Status: api.StatusPinned, Statement: signed}, err
}

// statusOf is how far this peer got with a pin that it holds. What it has pinned of less than is
// wanted by now, which its tracker may not have seen yet, is not pinned.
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

// Prove has all holders of a pin show that they have it. A nonce that the caller gives
// is one that no peer can have known; "": one is made. Errors: invalid; not_found, if
// it is not pinned, or no peer that can be asked has the blocks that were chosen.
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
	report, _, err := p.ask(ctx, pin, api.Challenge{Cid: pin.Cid, Nonce: in.Nonce}, slices.DeleteFunc(p.deps.Peers.Members(), func(id peer.ID) bool { return !pin.AllocatedTo(id) }))
	return report, err
}

// ask has some holders of a pin show that they have it, and checks what they show. It says
// what came of it for each.
func (p *Prover) ask(ctx context.Context, pin api.Pin, in api.Challenge, holders []peer.ID) (out api.Proof, came []outcome, err error) {
	out = api.Proof{Cid: in.Root(), Mode: modeOf(pin), Nonce: in.Nonce, Peers: make([]api.PeerProof, len(holders))}
	came = make([]outcome, len(holders))
	applied := make([]uint64, len(holders)) // before they answer
	var asked sync.WaitGroup
	for i, holder := range holders {
		view, _ := p.deps.Peers.View(holder)
		applied[i] = view.Report.Applied
		asked.Go(func() { out.Peers[i], came[i] = p.askOne(ctx, holder, in, out.Mode) })
	}
	asked.Wait()
	// The sample is read after the answers: reading it stores missing blocks, with which this peer
	// would pass its own challenge. It takes no turn, because it waits for blocks that no peer has.
	if out.Blocks, err = proof.Sample(ctx, out.Cid.Cid, out.Mode, out.Nonce, p.sampleReader(pin)); err != nil {
		return out, nil, err
	}
	proven, err := proof.Verify(out)
	if err != nil {
		return out, nil, err
	}
	for i, one := range proven {
		if out.Peers[i].Error = one.Error; len(out.Peers[i].Statement) > 0 && one.Error != "" {
			came[i] = p.otherwise(ctx, pin, out, out.Peers[i], applied[i])
		}
		switch {
		case len(out.Peers[i].Statement) == 0:
		case came[i] == honest:
			out.Peers[i].Error = ""
		case came[i] == failed:
			if err := p.lookAgain(ctx, one.Peer, pin.Cid); err != nil {
				p.deps.Logger.Warn("a peer that has shown something wrong does not look at its pin again", "peer", one.Peer, "cid", pin.Cid, "err", err)
			}
		}
		p.failed.note(one.Peer, pin.Cid, came[i], out.Peers[i].Error)
	}
	return out, came, nil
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
				p.deps.Logger.Warn("a pinned block cannot be read, and its pin cannot be checked", "cid", pin.Cid, "block", c, "err", err)
			}
		}
		return p.deps.Node.Block(ctx, c)
	}
}

// maxStatement is more than a statement can take. Reports are kept in memory, and handed on.
const maxStatement = 16 << 10

// outcome is what came of a question.
type outcome int

const (
	silent outcome = iota // the peer could not be asked, or cannot answer
	honest                // it has shown the pin, or does not say that it has it
	failed                // it says so and does not
)

// askOne returns what one holder shows of a pin of some mode. Whether that is true is not looked at.
func (p *Prover) askOne(ctx context.Context, holder peer.ID, in api.Challenge, mode api.PinMode) (api.PeerProof, outcome) {
	ctx, cancel := context.WithTimeout(ctx, p.deps.Timeout)
	defer cancel()
	out := api.PeerProof{Peer: holder, PeerName: p.deps.Peers.NameOf(holder)}
	answer, err := p.answerOf(ctx, holder, in)
	evades := false
	if err == nil && saysNothing(answer) && p.callsPinned(ctx, holder, in.Cid, mode) {
		answer, err = p.answerOf(ctx, holder, in) // it may have become so just now
		evades = err == nil && saysNothing(answer)
	}
	if len(answer.Statement) > maxStatement {
		out.Error = "it has shown something else: " + humanize.IBytes(uint64(len(answer.Statement))) + ", which no statement takes"
		return out, failed
	}
	out.Statement = answer.Statement
	switch {
	case api.CodeOf(err) == api.CodeUnavailable:
		out.Error = "it does not answer" // and not at which address: reports are handed on
		return out, silent
	case err != nil:
		out.Error = err.Error()
		return out, silent
	case answer.Missing.Defined():
		out.Error = "block " + answer.Missing.String() + " is not there, and is fetched again"
		return out, failed
	case evades:
		out.Error = "it shows nothing, and tells others that it has the pin"
		return out, failed
	case saysNothing(answer):
		out.Error = "it does not have all of it yet: it is " + answer.Status.String()
	}
	return out, honest
}

// saysNothing says that an answer neither shows a pin nor what is missing of it.
func saysNothing(answer api.ChallengeAnswer) bool {
	return len(answer.Statement) == 0 && !answer.Missing.Defined()
}

func (p *Prover) answerOf(ctx context.Context, holder peer.ID, in api.Challenge) (answer api.ChallengeAnswer, err error) {
	if holder == p.deps.Self {
		return p.LocalProve(ctx, in)
	}
	err = p.deps.Peers.Ask(ctx, holder, func() error {
		answer, err = p.deps.Remote.Prove(ctx, holder, in)
		return err
	})
	return answer, err
}

// callsPinned says whether another peer calls a pin of some mode pinned to who does not ask for a proof.
func (p *Prover) callsPinned(ctx context.Context, holder peer.ID, c api.Cid, mode api.PinMode) bool {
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

// lookAgain has a peer look at a pin block by block.
func (p *Prover) lookAgain(ctx context.Context, at peer.ID, c api.Cid) error {
	if at == p.deps.Self {
		_, err := p.deps.Tracker.Recover(c.Cid)
		return err
	}
	return p.deps.Peers.Ask(ctx, at, func() error {
		_, err := p.deps.Remote.Recover(ctx, at, c)
		return err
	})
}
