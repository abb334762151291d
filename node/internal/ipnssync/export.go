package ipnssync

import (
	"context"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Export returns a key with the target, TTL and sequence of its newest record, if it has one.
func (n *Names) Export(ctx context.Context, key crypto.PrivKey) (out api.NameImport, err error) {
	_, record, err := n.last(ctx, key)
	if err != nil {
		return out, err
	}
	if record != nil {
		last, err := decode(record)
		if err != nil {
			return out, err
		}
		out.Path, out.TTL, out.MinSequence = api.Path(last.value.String()), last.ttl, last.sequence
	}
	out.Key, err = crypto.MarshalPrivateKey(key)
	return out, err
}
