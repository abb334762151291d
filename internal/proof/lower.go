package proof

import (
	"context"
	"math/rand/v2"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/dag"
)

// maxDescent limits the depth that RandomStart descends to.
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
