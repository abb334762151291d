package proof

import (
	"bytes"
	"context"
	"fmt"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multicodec"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
)

// What the check of a report costs at most, whoever made it: some seconds.
const (
	// maxLinked is the size of a block whose links are read: more is not exchanged between
	// peers, so none of an honest report has it. Blocks of JSON and CBOR can be made so that
	// each byte of them takes long.
	maxLinked = 2 << 20
	// maxHashed is how many bytes are hashed for the statements: each peer signs the blocks
	// anew.
	maxHashed = 4 << 30
)

// Verify checks a proof, and asks nobody. It returns what is true of each peer in it.
// The error is invalid when the proof is not about the content of its CID, its blocks are
// not those that its nonce chooses, or it names a peer twice: then it says nothing of any.
func Verify(p api.Proof) ([]api.Proven, error) {
	if err := (api.Challenge{Nonce: p.Nonce}).Validate(); err != nil {
		return nil, err
	}
	if !p.Cid.Defined() {
		return nil, api.Errorf(api.CodeInvalid, "the proof does not say of what: its cid is missing")
	}
	if mode, err := api.ParsePinMode(string(p.Mode)); err != nil || mode != p.Mode {
		return nil, api.Errorf(api.CodeInvalid, "the proof is of a pin in mode %q, which there is not", p.Mode)
	}
	named := map[peer.ID]bool{}
	for _, one := range p.Peers {
		if named[one.Peer] {
			return nil, api.Errorf(api.CodeInvalid, "the proof names %s twice, as if it were two peers", one.Peer)
		}
		named[one.Peer] = true
	}
	there := map[cid.Cid][]byte{}
	for _, block := range p.Blocks {
		if !block.Cid.Defined() {
			return nil, api.Errorf(api.CodeInvalid, "a block of the proof has no CID")
		}
		sum, err := block.Cid.Prefix().Sum(block.Data)
		if err != nil || !sum.Equals(block.Cid.Cid) {
			return nil, api.Errorf(api.CodeInvalid, "the bytes of block %s are not those of its CID", block.Cid)
		}
		if block.Cid.Type() != cid.Raw && len(block.Data) > maxLinked {
			return nil, api.Errorf(api.CodeInvalid, "block %s has %d bytes, and at most %d are looked through for links, which could take for ever", block.Cid, len(block.Data), maxLinked)
		}
		there[block.Cid.Cid] = block.Data
	}
	blocks, err := Sample(context.Background(), p.Cid.Cid, p.Mode, p.Nonce, func(_ context.Context, c cid.Cid) ([]byte, error) {
		data, ok := there[c]
		if !ok {
			return nil, api.Errorf(api.CodeInvalid, "block %s is missing, which the nonce chooses", c)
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
	if most := maxHashed / int64(max(size, 1)); int64(len(p.Peers)) > most {
		return nil, api.Errorf(api.CodeInvalid, "the proof names %d peers, and with blocks of %d bytes at most %d are checked", len(p.Peers), size, most)
	}
	out, less := make([]api.Proven, len(p.Peers)), partly(p.Mode, blocks)
	for i, one := range p.Peers {
		if out[i] = verify(p, one, blocks); out[i].Error == "" {
			out[i].Partly = less
		}
	}
	return out, nil
}

// partly says why some blocks do not stand for all that is below the root; "": they do.
func partly(mode api.PinMode, blocks []api.ProofBlock) string {
	if mode == api.ModeDirect {
		return "a direct pin is the one block of its CID, without what is below it"
	}
	if depth := mode.MaxDepth(); depth > 0 {
		return fmt.Sprintf("the pin keeps what is at most %d levels below its root, and no more", depth)
	}
	for _, block := range blocks {
		if dag.CheckCodec(block.Cid.Cid) != nil {
			return fmt.Sprintf("what is below blocks of codec %s is not looked at", multicodec.Code(block.Cid.Type()))
		}
	}
	return ""
}

func verify(p api.Proof, one api.PeerProof, blocks []api.ProofBlock) api.Proven {
	out := api.Proven{Cid: p.Cid, Nonce: p.Nonce, Peer: one.Peer, PeerName: one.PeerName, Error: one.Error}
	if len(one.Statement) == 0 {
		if out.Error == "" {
			out.Error = "it has shown nothing"
		}
		return out
	}
	by, s, err := open(one.Statement)
	switch {
	case err != nil:
		out.Error = err.Error()
	case by != one.Peer:
		out.Error = "the statement was signed by " + by.String()
	case !s.Cid.Equals(p.Cid.Cid) || s.Mode != p.Mode || s.Nonce != p.Nonce:
		out.Error = "the statement is about something else"
	case !bytes.Equal(s.Digest, digest(p.Nonce, by, blocks)):
		out.Error = "the hash is wrong: it has not read these blocks"
	default:
		out.Error, out.At, out.Blocks, out.Bytes = "", &s.At, s.Blocks, s.Bytes
	}
	return out
}
