package decode

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
)

const (
	// headDelay is how long the search for one head runs before that for the next one starts too.
	headDelay = 250 * time.Millisecond
	// reopenAfter is how long a stripe is used without its unreadable manifests.
	reopenAfter = time.Second
	// listedBytes is the approximate memory of a stripe for each of its blocks.
	listedBytes = 112
)

// opening lets concurrent callers open a stripe once.
type opening struct {
	turn   chan struct{} // capacity 1; guards stripe
	stripe *Stripe
}

// Open reads a head and the manifests of a stripe. A shard whose manifest is unreadable counts as lost.
func (d *Decoder) Open(ctx context.Context, of api.Stripe) (*Stripe, error) {
	if len(of.Shards) == 0 || len(of.Shards) != of.Erasure.Width() {
		return nil, api.Errorf(api.CodeInvalid, "a stripe with code %.32q cannot have %d shards", of.Erasure, len(of.Shards))
	}
	d.requesting.Lock()
	o := d.stripes.get(of.Shards[0])
	if o == nil {
		o = &opening{turn: make(chan struct{}, 1)}
		d.stripes.put(of.Shards[0], o, 0)
	}
	d.requesting.Unlock()
	select {
	case o.turn <- struct{}{}:
		defer func() { <-o.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if o.stripe == nil || o.stripe.stale() {
		s, err := d.open(ctx, of)
		if err != nil {
			return nil, err
		}
		o.stripe = s
		d.stripes.put(of.Shards[0], o, len(s.byHash)*listedBytes)
	}
	return o.stripe, nil
}

func (d *Decoder) open(ctx context.Context, of api.Stripe) (*Stripe, error) {
	head, err := d.head(ctx, of, 0)
	if err != nil {
		return nil, err
	}
	shards := make([]*shard, len(of.Shards))
	var reads sync.WaitGroup
	for position := range shards {
		reads.Go(func() {
			data, _ := d.manifest(ctx, of, head.At(position)) // Decode fails without data
			if m, err := manifest.Decode(data); err == nil {
				shards[position] = newShard(m)
			}
		})
	}
	if reads.Wait(); ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return newStripe(d, of, head, shards)
}

// Manifest returns the encoded manifest of the shard at a position.
func (d *Decoder) Manifest(ctx context.Context, of api.Stripe, position int) ([]byte, error) {
	head, err := d.head(ctx, of, position)
	if err != nil {
		return nil, err
	}
	return d.manifest(ctx, of, head.At(position))
}

func (d *Decoder) manifest(ctx context.Context, of api.Stripe, head stripe.Head) ([]byte, error) {
	var holders []peer.ID
	for _, position := range keepers(head) {
		holders = append(holders, d.holders(of.Shards[position])...)
	}
	data, _, err := d.search(ctx, head.Manifests[head.Position], holders)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), d.errLost(of, keepers(head)))
	}
	return data, nil
}

// keepers returns the positions of the shards that store the manifest of a head.
func keepers(head stripe.Head) (positions []int) {
	for position := range head.Manifests {
		if slices.Contains(head.At(position).Keeps(), head.Position) {
			positions = append(positions, position)
		}
	}
	return positions
}

// head returns any head of a stripe. It begins with that at a position.
func (d *Decoder) head(ctx context.Context, of api.Stripe, first int) (stripe.Head, error) {
	ctx, cancel := context.WithCancel(ctx)
	var searches sync.WaitGroup
	defer searches.Wait()
	defer cancel()
	found := make(chan []byte, len(of.Shards))
	var asked []int
	for failed := 0; failed < len(of.Shards); {
		var next <-chan time.Time
		if len(asked) < len(of.Shards) {
			position := (first + len(asked)) % len(of.Shards)
			asked, next = append(asked, position), time.After(headDelay)
			searches.Go(func() {
				data, _, _ := d.search(ctx, of.Shards[position].Cid, d.holders(of.Shards[position])) // nil after a failure
				found <- data
			})
		}
		select {
		case <-next:
		case data := <-found:
			if data != nil {
				return headOf(of, data)
			}
			failed++
		}
	}
	return stripe.Head{}, cmp.Or(context.Cause(ctx), d.errLost(of, asked))
}

// headOf decodes a head, and checks that it describes the stripe.
func headOf(of api.Stripe, data []byte) (stripe.Head, error) {
	head, err := stripe.DecodeHead(data)
	if err != nil {
		return head, err
	}
	for position, id := range of.Shards {
		if b, err := head.At(position).Encode(); err != nil || b.Cid() != id.Cid || head.Erasure != of.Erasure {
			return head, api.Errorf(api.CodeInvalid, "shard %s is not part of the stripe that lists it; add the content again", id)
		}
	}
	return head, nil
}

// errLost says that the shards at some positions are too many to do without.
func (d *Decoder) errLost(of api.Stripe, positions []int) error {
	return api.Errorf(api.CodeUnavailable, "%d shards of a %s stripe are unavailable, and its parity replaces only %d: %s; "+
		"bring their peers back, or add the content again",
		len(positions), of.Erasure, of.Erasure.Parity(), d.describe(of, positions...)).Because(api.ReasonIncomplete)
}

func (d *Decoder) describe(of api.Stripe, positions ...int) string {
	var shards []api.Cid
	for _, position := range positions {
		shards = append(shards, of.Shards[position])
	}
	return d.Describe(shards)
}

// Describe lists shards with their holders.
func (d *Decoder) Describe(ids []api.Cid) string {
	var shards []string
	for _, shard := range ids {
		var names []string
		for _, id := range d.holders(shard) {
			names = append(names, d.deps.Name(id))
		}
		shards = append(shards, fmt.Sprintf("%s on %s", shard, cmp.Or(strings.Join(names, " and "), "no peer")))
	}
	return strings.Join(shards, ", ")
}
