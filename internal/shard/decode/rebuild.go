package decode

import (
	"cmp"
	"context"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Metadata returns the head of the shard at a position, and the manifests that it keeps.
func (s *Stripe) Metadata(position int) ([]blocks.Block, error) {
	head, err := s.head.At(position).Encode()
	if err != nil {
		return nil, err
	}
	metadata := []blocks.Block{head}
	for _, kept := range s.head.At(position).Keeps() {
		if s.shards[kept] == nil {
			return nil, s.errUnlisted()
		}
		b, err := s.shards[kept].Encode()
		if err != nil {
			return nil, err
		}
		metadata = append(metadata, b)
	}
	return metadata, nil
}

// maxFailedWindows is the number of windows in a row without a result at which a rebuild gives up.
const maxFailedWindows = 16

// Sink receives the results of Rebuild.
type Sink struct {
	// Active is called while blocks arrive or other rebuilds have their turn.
	Active func()
	// Store gets the next blocks, and what other peers have sent for them.
	Store func(rebuilt []blocks.Block, received api.Amount) error
}

// Rebuild gets some blocks of a shard, given by their indexes in its manifest, from another holder or by decoding.
// It goes on after an unavailable block while k other shards have a live holder, up to maxFailedWindows.
func (s *Stripe) Rebuild(ctx context.Context, position int, indexes []int, to Sink) (first error) {
	if s.shards[position] == nil {
		return s.errUnlisted()
	}
	wants := make([]want, len(indexes))
	for i, index := range indexes {
		wants[i] = want{ref{position, index}, s.cid(ref{position, index})}
	}
	t, failed := s.newTransfer(false), 0
	for _, window := range s.windows(wants) {
		if err := s.decoder.awaitTurn(ctx, to.Active); err != nil {
			return err
		}
		var rebuilt []blocks.Block
		first = cmp.Or(first, t.readWindow(ctx, window, func(b blocks.Block) {
			rebuilt = append(rebuilt, b)
			to.Active()
		}))
		if <-s.decoder.rebuilding; len(rebuilt) == 0 {
			if failed++; ctx.Err() != nil || failed == maxFailedWindows || !t.hasSources(position) {
				break
			}
			continue
		}
		failed = 0
		_, end := s.span(window[len(window)-1].ref)
		t.keepOnly(end)
		if err := to.Store(rebuilt, api.Amount{Blocks: t.receivedBlocks.Swap(0), Bytes: t.receivedBytes.Swap(0)}); err != nil {
			return err
		}
	}
	return first
}

func (d *Decoder) awaitTurn(ctx context.Context, waiting func()) error {
	for {
		select {
		case d.rebuilding <- struct{}{}:
			return nil
		case <-time.After(time.Second):
			waiting()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// keepOnly frees the blocks that do not contain an offset.
func (t *transfer) keepOnly(offset int64) {
	kept := map[blockKey]*arrival{}
	for position, shard := range t.shards {
		if shard != nil && offset < shard.length() {
			key := t.key(ref{position, shard.at(offset)})
			kept[key] = t.arrivals[key]
		}
	}
	t.arrivals = kept
}

// hasSources reports whether enough shards but one have a peer to ask.
func (t *transfer) hasSources(except int) bool {
	count := 0
	for position, sources := range t.sources {
		if position != except && len(sources) > 0 {
			count++
		}
	}
	return count >= t.data
}
