package decode

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
)

// Verify reads every shard of a stripe from its holders, and decodes a data shard with each parity shard. The
// error matches ErrParity if a result is wrong. progress, if not nil, is called after each window.
func (d *Decoder) Verify(ctx context.Context, of api.Stripe, progress func()) error {
	s, err := d.Open(ctx, of)
	if err == nil {
		err = s.errUnlisted()
	}
	if err != nil {
		return err
	}
	longest := slices.MaxFunc(s.shards[:s.data], func(a, b *shard) int { return cmp.Compare(a.length(), b.length()) }).length()
	for position := s.data; position < len(s.shards); position++ {
		if length := s.shards[position].length(); length != longest {
			return api.Errorf(api.CodeInternal, "shard %s has %d bytes instead of %d: %w", of.Shards[position], length, longest, ErrParity)
		}
	}
	t, step := s.newTransfer(false), int64(s.windowRows())*stripe.ParityBlock
	for from := int64(0); from < longest; from += step {
		if err := t.verify(ctx, from, min(from+step, longest)); err != nil {
			return err
		}
		if t.keepOnly(from + step); progress != nil {
			progress()
		}
	}
	return nil
}

func (t *transfer) verify(ctx context.Context, from, to int64) error {
	ctx, end := t.beginWindow(ctx)
	defer end()
	var refs []ref
	for position := range t.shards {
		refs = append(refs, t.overlapping(position, from, to)...)
	}
	t.request(ctx, refs)
	t.requests.Wait()
	for _, r := range refs {
		if t.cost(r) != arrived {
			return cmp.Or(context.Cause(ctx), error(api.Errorf(api.CodeUnavailable,
				"cannot read block %s of shard %s; check that peer with 'cluster-ctl health check'", t.cid(r), t.decoder.describe(t.of, r.position))))
		}
	}
	for ; from < to; from += stripe.ParityBlock {
		if err := t.verifyRow(from, min(from+stripe.ParityBlock, to)); err != nil {
			return err
		}
	}
	return nil
}

func (t *transfer) verifyRow(from, to int64) (err error) {
	stored := make([][]byte, len(t.shards))
	for position := range stored {
		if stored[position], err = t.piece(position, from, to); err != nil {
			return err
		}
	}
	for parity := t.data; parity < len(stored); parity++ {
		pieces, omitted := make([][]byte, len(stored)), parity%t.data
		copy(pieces, stored[:t.data])
		pieces[omitted], pieces[parity] = nil, stored[parity]
		if err := t.reconstruct(pieces, omitted); err != nil {
			return api.Errorf(api.CodeInternal, "decode with shard %s: %w", t.of.Shards[parity], err)
		}
		if !bytes.Equal(pieces[omitted], stored[omitted]) {
			return api.Errorf(api.CodeInternal, "shard %s, bytes %d to %d: %w", t.of.Shards[parity], from, to, ErrParity)
		}
	}
	return nil
}
