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

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/proof"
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
	drawCursors sync.Map // peer.ID to the api.Cid at which randomPin resumes; see maxPrefixes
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
	if in.Locate.Defined() {
		return p.locate(pin, in.Locate.Cid), nil
	}
	if layout.Of(pin).ShardsHaveAll() && in.Mode != api.ModeDirect { // the challenger is ahead of this peer or behind it
		return api.ChallengeAnswer{}, api.Errorf(api.CodeConflict, "%s is sharded, so this peer holds only its root block; try again", in.Cid)
	}
	if !in.Mode.Covers(pin.Mode) {
		pin.Mode = in.Mode
	}
	status, err := p.statusForProof(ctx, pin)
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
	if in.From.Defined() || status.Form != "" { // totals are known only for the entire pin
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
	if _, held := status.ShallowCopyOf(pin.Mode); held {
		status.PinInfoShort = status.AtDepth(pin.Mode)
	} else if status.Status == api.StatusPinned && !stores(status, modeOf(pin)) {
		status.Status = api.StatusPinQueued
	}
	return status, nil
}

// stores reports whether a peer that reports a pin as pinned has its blocks to the depth of mode.
func stores(status api.PinInfo, mode api.PinMode) bool {
	return status.Mode.Covers(mode) && (status.Form == "" || mode == api.ModeDirect)
}

func modeOf(pin api.Pin) api.PinMode { return cmp.Or(pin.Mode, api.ModeRecursive) }

// Prove challenges all holders of a pin and, if it is in shards, those of the sampled blocks. The caller may
// supply a nonce that no peer could have predicted; an empty one is generated. Errors: invalid; not_found if the
// CID is not pinned or no reachable peer has the sampled blocks; unavailable if their shards cannot be found.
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
	sent := api.Challenge{Cid: pin.Cid, Nonce: in.Nonce}
	if !layout.Of(pin).ShardsHaveAll() && !in.Mode.Covers(pin.Mode) && p.deps.State.Version() >= api.IsolationSince { // older peers ignore the mode
		pin.Mode, sent.Mode = in.Mode, in.Mode
	}
	report, _, err := p.challenge(ctx, pin, sent, p.holdersOf(pin))
	if mode := cmp.Or(in.Mode, api.ModeRecursive); err == nil && !layout.Of(pin).StoresBlocks() && mode != api.ModeDirect {
		err = p.addContent(ctx, pin, mode, &report)
	}
	if sharded, joining := layout.Of(pin).BeforeJoin(); joining && sharded.Mode != api.ModeDirect && (err != nil || slices.ContainsFunc(report.Peers, isUnsigned)) {
		if ofShards, failed := p.proveShards(ctx, sharded, in.Nonce); failed == nil && ofShards.Content != nil {
			return ofShards, nil
		}
	}
	return report, err
}

// holdersOf returns the members that pin is allocated to.
func (p *Prover) holdersOf(pin api.Pin) []peer.ID {
	return slices.DeleteFunc(p.deps.Peers.Members(), func(id peer.ID) bool { return !pin.AllocatedTo(id) })
}
