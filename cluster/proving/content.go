package proving

import (
	"context"
	"errors"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/proof"
)

// errUnlocated means that no holder of a root named a shard with a block.
var errUnlocated = errors.New("no holder of the root can say which shard has it; see 'cluster-ctl status', and try again")

// locate answers api.Challenge.Locate.
func (p *Prover) locate(pin api.Pin, c cid.Cid) (answer api.ChallengeAnswer) {
	if index, ok := p.deps.Tracker.(optional.ShardReader); ok && layout.Of(pin).HasShards() {
		answer.Shards = index.ShardsWith(layout.Of(pin).ID(), c)
	}
	return answer
}

// statusForProof is statusOf for a challenge. A holder that is fetching a whole copy from the shards can already
// prove the root.
func (p *Prover) statusForProof(ctx context.Context, pin api.Pin) (api.PinInfo, error) {
	status, err := p.statusOf(pin)
	if _, joining := layout.Of(pin).BeforeJoin(); joining && pin.Mode == api.ModeDirect && status.Status != api.StatusPinned {
		if _, missing := p.deps.Node.LocalBlock(ctx, pin.Cid.Cid); missing == nil {
			status.PinInfoShort = api.PinInfoShort{Status: api.StatusPinned}
		}
	}
	return status, err
}

func isUnsigned(one api.PeerProof) bool { return len(one.Statement) == 0 }

// proveShards proves a pin from its shards, because its whole copies are not finished.
func (p *Prover) proveShards(ctx context.Context, pin api.Pin, nonce string) (api.Proof, error) {
	mode := modeOf(pin)
	pin.Mode = api.ModeRecursive
	// With a mode, a pass does not clear the failure of a whole copy.
	report, _, err := p.challenge(ctx, pin, api.Challenge{Cid: pin.Cid, Nonce: nonce, Mode: api.ModeDirect}, p.holdersOf(pin))
	if err == nil {
		err = p.addContent(ctx, pin, mode, &report)
	}
	return report, err
}

// readInShards reads a block of a shard, to whose holders this peer's IPFS node need not be connected.
func (p *Prover) readInShards(ctx context.Context, c cid.Cid) ([]byte, error) {
	reader, ok := p.deps.Tracker.(optional.ShardReader)
	if !ok {
		return p.deps.Node.Block(ctx, c)
	}
	if data, err := p.deps.Node.LocalBlock(ctx, c); err == nil {
		return data, nil
	}
	return reader.FromMembers(ctx, c)
}

// addContent extends the proof of the root of a sharded pin to the DAG, down to the depth of mode.
func (p *Prover) addContent(ctx context.Context, pin api.Pin, mode api.PinMode, report *api.Proof) error {
	if !layout.Of(pin).ShardsHaveAll() { // the root alone must not pass for the content
		for i, one := range report.Peers {
			if one.Error == "" {
				report.Peers[i].Statement, report.Peers[i].Error = nil, "the pin has no complete copy yet: its shards are being built"
			}
		}
		return nil
	}
	var indexed []peer.ID // those that have proved the root first, so that nobody waits for the others
	for _, one := range report.Peers {
		if one.Error == "" {
			indexed = slices.Insert(indexed, 0, one.Peer)
		} else {
			indexed = append(indexed, one.Peer)
		}
	}
	answers := map[api.Cid][]api.PeerProof{}
	blocks, err := proof.Sample(ctx, pin.Cid.Cid, mode, report.Nonce, func(ctx context.Context, c cid.Cid) (data []byte, err error) {
		shard, err := p.shardWith(ctx, pin, indexed, c)
		if err == nil {
			data, answers[api.NewCid(c)], err = p.challengeBlock(ctx, shard, c, report.Nonce)
		}
		return data, err
	})
	if errors.Is(err, errUnlocated) && p.deps.State.Version() < api.PromisesSince {
		return nil // the holders may be of an earlier release; the report says that it covers only the root
	} else if err != nil {
		return err
	}
	report.Content = &api.ContentProof{Mode: mode}
	for _, block := range blocks {
		report.Content.Blocks = append(report.Content.Blocks, api.HeldBlock{Cid: block.Cid, Data: block.Data, Peers: answers[block.Cid]})
	}
	return nil
}

// shardWith asks holders of the root, one at a time, for a shard of pin that has a block.
func (p *Prover) shardWith(ctx context.Context, pin api.Pin, holders []peer.ID, c cid.Cid) (api.Pin, error) {
	in := api.Challenge{Cid: pin.Cid, Nonce: "not sampled", Mode: api.ModeDirect, Locate: api.NewCid(c)}
	for _, holder := range holders {
		bounded, cancel := context.WithTimeout(ctx, p.deps.Timeout)
		answer, _ := p.sendChallenge(bounded, holder, in) // the proof of the root reports a holder that fails
		cancel()
		for _, id := range answer.Shards {
			if shard, _, err := p.deps.State.Get(id.Cid); err != nil || layout.Of(pin).Contains(shard) {
				return shard, err
			}
		}
	}
	return api.Pin{}, api.Errorf(api.CodeUnavailable, "block %s: %w", c, errUnlocated)
}

// challengeBlock makes the holders of a shard prove one of its blocks, and returns the block with their answers.
func (p *Prover) challengeBlock(ctx context.Context, shard api.Pin, c cid.Cid, nonce string) ([]byte, []api.PeerProof, error) {
	holders := p.holdersOf(shard)
	if len(holders) == 0 { // they were removed, and the report must show that nobody proved the block
		holders = shard.Allocations
	}
	// With a mode, a pass does not clear an earlier failure of the shard.
	in := api.Challenge{Cid: shard.Cid, From: proof.InShard(c), Nonce: nonce, Mode: api.ModeRecursive}
	report, _, err := p.challenge(ctx, shard, in, holders)
	switch {
	case err == nil && len(report.Blocks) > 0:
		return report.Blocks[0].Data, report.Peers, nil
	case layout.Of(shard).Coded(): // its holder does not send the block, so it must be decoded
		data, err := p.readInShards(ctx, c)
		return data, report.Peers, err
	}
	return nil, nil, err
}
