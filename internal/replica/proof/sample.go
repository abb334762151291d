package proof

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// Limits on the size of a sample.
const (
	numPaths = 4
	maxDepth = 32      // blocks per path
	maxBytes = 8 << 20 // total; the block that reaches the limit is included
)

// Sample reads the blocks that nonce selects: numPaths paths from root down to the pin's depth,
// following one link at each block. A peer without a complete copy cannot predict them. Each block
// is returned once. Errors come from read.
func Sample(ctx context.Context, root cid.Cid, mode api.PinMode, nonce string,
	read func(context.Context, cid.Cid) ([]byte, error)) ([]api.ProofBlock, error) {
	var out []api.ProofBlock
	known := map[cid.Cid][]cid.Cid{} // links of the blocks read so far
	size, depth := 0, mode.MaxDepth()
	for path := range numPaths {
		for at, level := root, 0; level < maxDepth; level++ {
			links, seen := known[at]
			if !seen {
				if size >= maxBytes {
					return out, nil
				}
				data, err := readOne(ctx, at, read)
				if err != nil {
					return nil, err
				}
				size += len(data)
				out = append(out, api.ProofBlock{Cid: api.NewCid(at), Data: data})
				if depth != 0 {
					links, _, _ = dag.Decode(at, data) // an undecodable block ends the path, for prover and verifier alike
				}
				known[at] = links
			}
			if len(links) == 0 || level == depth {
				break
			}
			at = links[choose(nonce, path, level, len(links))]
		}
	}
	return out, nil
}

// readOne reads a block, or takes it from an identity CID.
func readOne(ctx context.Context, c cid.Cid, read func(context.Context, cid.Cid) ([]byte, error)) ([]byte, error) {
	if hash, err := multihash.Decode(c.Hash()); err == nil && hash.Code == multihash.IDENTITY {
		return hash.Digest, nil
	}
	return read(ctx, c)
}

// choose derives a number below n from the nonce.
func choose(nonce string, path, level, n int) int {
	sum := sha256.Sum256(append([]byte(nonce), byte(path), byte(level)))
	return int(binary.BigEndian.Uint64(sum[:8]) % uint64(n))
}

// digest hashes the sampled blocks with the nonce and the peer's ID, so that no peer can reuse
// another's answer.
func digest(nonce string, by peer.ID, blocks []api.ProofBlock) []byte {
	sum := sha256.New()
	part := func(data []byte) {
		sum.Write(binary.BigEndian.AppendUint64(nil, uint64(len(data))))
		sum.Write(data)
	}
	part([]byte(nonce))
	part([]byte(by))
	for _, block := range blocks {
		part(block.Cid.Bytes())
		part(block.Data)
	}
	return sum.Sum(nil)
}

// maxDescent is the most links that RandomStart follows down from the root.
const maxDescent = 4096

// RandomStart follows a random path down from root and returns a random block on it, possibly root.
// A sample from there reaches blocks too deep for a sample from root. It returns cid.Undef if the
// path is shallow enough not to need that. Errors come from read.
func RandomStart(ctx context.Context, root cid.Cid, read func(context.Context, cid.Cid) ([]byte, error)) (cid.Cid, error) {
	chosen, at := root, root
	for level := 1; ; level++ {
		data, err := readOne(ctx, at, read)
		if err != nil {
			return cid.Undef, err
		}
		links, _, _ := dag.Decode(at, data)
		if len(links) == 0 || level == maxDescent {
			if level <= maxDepth {
				return cid.Undef, nil
			}
			return chosen, nil
		}
		at = links[rand.IntN(len(links))]
		if rand.IntN(level+1) == 0 { // reservoir sampling
			chosen = at
		}
	}
}
