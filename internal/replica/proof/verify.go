package proof

import (
	"bytes"
	"context"
	"fmt"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multicodec"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// Limits that keep the verification of an untrusted proof to a few seconds.
const (
	// maxLinkedBlockSize limits blocks that are decoded for links, because crafted JSON or CBOR is slow
	// to decode. Peers do not exchange larger blocks, so no honest proof has one.
	maxLinkedBlockSize = 2 << 20
	// maxHashedBytes limits the bytes hashed to verify one proof. Its blocks are hashed once per peer.
	maxHashedBytes = 4 << 30
)

// Verify checks a proof offline and returns a result for each peer in it. It fails with code
// invalid if the blocks do not match their CIDs or the nonce's selection, or a peer is listed twice.
func Verify(p api.Proof) ([]api.Proven, error) {
	budget := int64(maxHashedBytes)
	proven, err := verifySample(p, &budget)
	if err != nil || p.Content == nil {
		return proven, err
	}
	return verifyContent(p, proven, &budget)
}

// verifySample is Verify without p.Content. It subtracts the bytes that it hashes from budget.
func verifySample(p api.Proof, budget *int64) ([]api.Proven, error) {
	if err := (api.Challenge{Nonce: p.Nonce}).Validate(); err != nil {
		return nil, err
	}
	if !p.Cid.Defined() {
		return nil, api.Errorf(api.CodeInvalid, "the proof has no cid")
	}
	if err := checkMode(p.Mode); err != nil {
		return nil, err
	}
	named := map[peer.ID]bool{}
	for _, one := range p.Peers {
		if named[one.Peer] {
			return nil, api.Errorf(api.CodeInvalid, "the proof lists peer %s twice", one.Peer)
		}
		named[one.Peer] = true
	}
	provided := map[cid.Cid][]byte{}
	for _, block := range p.Blocks {
		if !block.Cid.Defined() {
			return nil, api.Errorf(api.CodeInvalid, "a block in the proof has no CID")
		}
		sum, err := block.Cid.Prefix().Sum(block.Data)
		if err != nil || !sum.Equals(block.Cid.Cid) {
			return nil, api.Errorf(api.CodeInvalid, "the data of block %s does not match its CID", block.Cid)
		}
		if err := checkSize(block.Cid.Cid, block.Data); err != nil {
			return nil, err
		}
		provided[block.Cid.Cid] = block.Data
	}
	blocks, err := Sample(context.Background(), p.Cid.Cid, p.Mode, p.Nonce, func(_ context.Context, c cid.Cid) ([]byte, error) {
		data, ok := provided[c]
		if !ok {
			return nil, errNotIncluded(c)
		}
		return data, nil
	})
	if err != nil {
		return nil, err
	}
	size := 0
	for _, block := range blocks {
		size += len(block.Data)
	}
	if maxPeers := *budget / int64(max(size, 1)); int64(len(p.Peers)) > maxPeers {
		return nil, api.Errorf(api.CodeInvalid, "the proof lists %d peers; with %d bytes of blocks at most %d can be verified",
			len(p.Peers), size, maxPeers)
	}
	*budget -= int64(size) * int64(len(p.Peers))
	out, note := make([]api.Proven, len(p.Peers)), coverageNote(p.Mode, blocks)
	for i, one := range p.Peers {
		if out[i] = verifyPeer(p, one, blocks); out[i].Error == "" {
			out[i].Partly = note
		}
	}
	return out, nil
}

func checkMode(mode api.PinMode) error {
	if parsed, err := api.ParsePinMode(string(mode)); err != nil || parsed != mode {
		return api.Errorf(api.CodeInvalid, "the proof has unknown pin mode %q", mode)
	}
	return nil
}

func checkSize(c cid.Cid, data []byte) error {
	if c.Type() != cid.Raw && len(data) > maxLinkedBlockSize {
		return api.Errorf(api.CodeInvalid, "block %s has %d bytes; the limit for a block with links is %d", c, len(data), maxLinkedBlockSize)
	}
	return nil
}

func errNotIncluded(c cid.Cid) error {
	return api.Errorf(api.CodeInvalid, "block %s is selected by the nonce but missing from the proof", c)
}

// coverageNote explains why a sample does not cover the entire DAG, or returns "" if it does.
func coverageNote(mode api.PinMode, blocks []api.ProofBlock) string {
	if mode == api.ModeDirect {
		return "a direct pin covers only its root block"
	}
	if depth := mode.MaxDepth(); depth > 0 {
		return fmt.Sprintf("the pin covers only blocks down to depth %d", depth)
	}
	for _, block := range blocks {
		if dag.CheckCodec(block.Cid.Cid) != nil {
			return fmt.Sprintf("links in blocks of codec %s are not followed", multicodec.Code(block.Cid.Type()))
		}
	}
	return ""
}

func verifyPeer(p api.Proof, one api.PeerProof, blocks []api.ProofBlock) api.Proven {
	out := api.Proven{Cid: p.Cid, Nonce: p.Nonce, Peer: one.Peer, PeerName: one.PeerName, Error: one.Error}
	if len(one.Statement) == 0 {
		if out.Error == "" {
			out.Error = "the peer sent no proof"
		}
		return out
	}
	by, s, err := openStatement(one.Statement)
	switch {
	case err != nil:
		out.Error = err.Error()
	case by != one.Peer:
		out.Error = "the statement was signed by a different peer, " + by.String()
	case !s.Cid.Equals(p.Cid.Cid) || s.Mode != p.Mode || s.Nonce != p.Nonce:
		out.Error = "the statement is for a different CID, mode or nonce"
	case !bytes.Equal(s.Digest, digest(p.Nonce, by, blocks)):
		out.Error = "digest mismatch: the peer did not read these blocks"
	default:
		out.Error, out.At, out.Blocks, out.Bytes = "", &s.At, s.Blocks, s.Bytes
	}
	return out
}
