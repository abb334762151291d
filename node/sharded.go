package node

import (
	"context"
	"slices"
	"strings"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// fetchFromShards fetches content whose blocks are on other members than its holders. It leaves those that it
// does not find in f.missing.
func (f *fetch) fetchFromShards(ctx context.Context) error {
	if !f.sharded && !f.mayLinkToStripes(ctx) {
		return nil
	}
	return f.memberSession(ctx, searchingFetcher(f.node.config.Elsewhere()), nil)
}

// mayLinkToStripes reports whether missing blocks may have to be decoded from the shards of another pin (INV-LINKED).
// Bitswap gets those from the holders of its root, unless it reaches none of them or this node is the only one.
func (f *fetch) mayLinkToStripes(ctx context.Context) bool {
	config := &f.node.config
	isRelayed := func(c cid.Cid) bool {
		_, found := config.Relay.Size(c)
		return found
	}
	return config.Elsewhere != nil && (config.Relay != nil && slices.ContainsFunc(f.missing, isRelayed) ||
		f.stalled && mayBeInStripes(ctx, config.Relay, f.missing))
}

// mayBeInStripes spares a stalled fetch the read of the members, which unlike memberSearch shares no requests.
func mayBeInStripes(ctx context.Context, relay RelaySource, wanted []cid.Cid) bool {
	index, ok := relay.(optional.StripeIndex)
	return !ok || index.InStripes(ctx, wanted)
}

// searchingFetcher ends a request at the first block that no member has.
type searchingFetcher contract.Reading

func (read searchingFetcher) GetBlocks(ctx context.Context, wanted []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block)
	go func() {
		defer close(out)
		for b, err := range read(ctx, wanted) {
			if err != nil {
				return
			}
			select {
			case out <- b:
			case <-ctx.Done():
				return
			}
		}
	}()
	return out, nil
}

// storesBlocks reports whether an RPC command stores the blocks that it reads from members. refs does not
// for a sharded pin, which may be larger than the repository.
func (n *Node) storesBlocks(command string, args []string) bool {
	if command != "refs" || n.config.Sharded == nil {
		return !storesNothing[command]
	}
	return !slices.ContainsFunc(args, func(arg string) bool {
		root, _, _ := strings.Cut(strings.TrimPrefix(arg, "/ipfs/"), "/")
		c, err := cid.Decode(root)
		return err == nil && n.config.Sharded(c)
	})
}

// ChargeShard applies PinMost and FetchRate to a shard whose blocks the caller gets itself, and counts what it
// has received as fetched. waiting is called periodically, from any goroutine, while FetchRate delays the return.
func (n *Node) ChargeShard(ctx context.Context, shard api.Pin, received api.Amount, waiting func()) error {
	o, ctx, done, err := n.ops.begin(ctx, "fetch "+shard.Cid.String())
	if err != nil {
		return err
	}
	defer done()
	limit, _, err := o.sizeLimits(ctx, n.config.PinMost, &shard)
	if err != nil {
		return withCause(ctx, err)
	}
	if limit > 0 && shard.ShardSize > limit {
		return api.Errorf(api.CodeTooLarge, "the shard exceeds this peer's size limit of %s (pins.max_size); use a smaller shard-size", api.Bytes(limit)).Exceeding(api.LimitOfPeer)
	}
	n.counters.fetchedBlocks.Add(received.Blocks)
	n.counters.fetchedBytes.Add(received.Bytes)
	tokens := n.limiter.NewReservation(n.isBackground(shard))
	defer tokens.Close()
	tokens.Received(int(received.Bytes))
	return withCause(ctx, tokens.Wait(ctx, 0, waiting))
}
