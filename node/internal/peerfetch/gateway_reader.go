package peerfetch

import (
	"cmp"
	"context"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// maxSkipBytes is how much unwanted data in a row ends a CAR. A fetch requests no CAR while it has skipped
	// twice as much more than it has used. Each block counts as at least minSkipBytes.
	maxSkipBytes = 4 << 20
	minSkipBytes = 256
	// MaxMisses is how many blocks in a row the gateways may fail to send before a fetch backs off.
	MaxMisses = 16
	// The backoff doubles between these limits.
	minMissBackoff = time.Second
	maxMissBackoff = 16 * time.Second
)

// GatewayReader downloads the blocks of one pin for a depth-first traversal. When the traversal descends
// from a block that came by itself, the reader requests that block's DAG as a CAR. It requests single
// blocks for whatever no CAR brings. So a transfer that was cut continues with the subtrees that it lacks,
// unless the caller begins a Reread.
//
// It returns only the blocks that it is asked for, verified. Only Problems may be called concurrently.
type GatewayReader struct {
	singles   gatewayBlocks
	recursive bool

	ahead    map[cid.Cid]*blockRequest
	stream   *carStream   // or nil
	parent   blocks.Block // at which the next CAR may start, or nil
	atRoot   bool         // parent is from StartAt
	supplier *gateway     // of the last single block
	waste    int64        // bytes skipped minus bytes used
	skipped  int          // see Skipped
	rereads  rereads
}

// NewReader returns a reader, which must be released. Unless the pin is recursive it requests no CAR, because
// gateways cannot limit its depth.
func (g *Gateways) NewReader(namespace string, recursive bool) *GatewayReader {
	return &GatewayReader{singles: gatewayBlocks{all: g, namespace: namespace}, recursive: recursive}
}

// Any reports whether the reader has a gateway to ask.
func (r *GatewayReader) Any() bool { return r.singles.all.Any() }

// Namespace returns that of the pin.
func (r *GatewayReader) Namespace() string { return r.singles.namespace }

// Release ends all requests and frees their blocks. The reader stays usable.
func (r *GatewayReader) Release() {
	r.closeCAR()
	for _, request := range r.ahead {
		request.cancel()
	}
	r.ahead, r.parent, r.atRoot = nil, nil, false
	r.singles.running.Wait()
}

// Problems says why gateways have failed this pin, or is "". It names them by their positions in the list.
func (r *GatewayReader) Problems() string { return r.singles.problems() }

// Skipped returns the bytes that were received and not used since the last call.
func (r *GatewayReader) Skipped() (bytes int) {
	bytes, r.skipped = r.skipped, 0
	return bytes
}

// Find asks until a gateway sends one of the wanted blocks, and keeps that for Get. After the first failure it
// also accepts the pin's root, for a Reread. It returns cid.Undef if ctx ends first, and the next call then
// continues with the request in progress.
func (r *GatewayReader) Find(ctx context.Context, wanted []cid.Cid, root cid.Cid) cid.Cid {
	wanted = slices.Clone(wanted)
	if len(wanted) > 0 && r.MayReread() && !slices.Contains(wanted, root) {
		wanted = slices.Insert(wanted, 1, root)
	}
	for c := range r.ahead {
		if i := slices.Index(wanted, c); i < 0 {
			r.drop(c)
		} else {
			wanted = slices.Insert(slices.Delete(wanted, i, i+1), 0, c)
		}
	}
	for pause := backoff.New(minMissBackoff, maxMissBackoff); ctx.Err() == nil; pause.Wait(ctx) {
		misses := 0
		for _, c := range wanted {
			if len(r.singles.candidates(c)) == 0 {
				continue
			}
			if r.await(ctx, c) != nil {
				r.rereads.missed = r.rereads.missed && c == root
				return c
			}
			if misses++; ctx.Err() != nil || misses%MaxMisses == 0 && !pause.Wait(ctx) {
				break
			}
		}
	}
	return cid.Undef
}

// StartAt makes the next CAR start at the pin's root, which the caller already has, and sorts missing into the order of
// its links.
func (r *GatewayReader) StartAt(parent blocks.Block, missing []cid.Cid) {
	links, position := r.singles.all.linksOf(parent), map[cid.Cid]int{}
	for i, c := range slices.Backward(links) {
		position[c] = i - len(links) // other blocks get 0, and come last
	}
	slices.SortStableFunc(missing, func(a, b cid.Cid) int { return cmp.Compare(position[a], position[b]) })
	r.parent, r.atRoot, r.rereads.missed = parent, true, false
}

// Get returns a block, or nil if no gateway sends it or ctx ends. It may call upcoming for the missing blocks
// that follow c and its descendants, at most sourcegateway.Lookahead.
func (r *GatewayReader) Get(ctx context.Context, c cid.Cid, upcoming func() []cid.Cid) blocks.Block {
	if r.openCAR(ctx, c); r.stream.mayBring(c) && secureHash(c) {
		entire := r.stream.entire
		if b := r.fromCAR(ctx, c); b != nil {
			r.drop(c)
			r.waste -= int64(len(b.RawData()))
			return b
		}
		r.rereads.cut = r.rereads.cut || entire
	}
	if ctx.Err() != nil {
		return nil
	}
	if !r.Interrupted() {
		r.prefetch(ctx, append([]cid.Cid{c}, upcoming()...))
	}
	b := r.await(ctx, c)
	if r.drop(c); b == nil {
		return nil
	}
	if r.waste -= int64(len(b.RawData())); r.stream == nil && !dag.IsLeaf(b) {
		r.parent = b
	}
	return b
}

// openCAR starts a CAR if c is a child of the previous block.
func (r *GatewayReader) openCAR(ctx context.Context, c cid.Cid) {
	parent, entire, from := r.parent, r.atRoot, r.supplier
	if r.parent, r.atRoot = nil, false; parent == nil || from == nil || !r.recursive || r.waste >= 2*maxSkipBytes || !r.singles.servesCARs(from) ||
		!slices.Contains(r.singles.all.linksOf(parent), c) {
		return
	}
	r.startCAR(ctx, from, parent.Cid())
	r.stream.entire = entire
}

func (r *GatewayReader) startCAR(ctx context.Context, from *gateway, root cid.Cid) {
	r.closeCAR()
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stream := newCARStream(from, cancel)
	r.stream = stream
	r.singles.running.Go(func() {
		defer close(stream.blocks)
		count, err := stream.download(ctx, r.singles.namespace, root)
		if count > 0 || ctx.Err() == nil {
			r.singles.recordCAR(from, count > 0)
		}
		if err != nil && ctx.Err() == nil {
			r.singles.all.warn(from, describe(err))
		}
	})
}

func (r *GatewayReader) closeCAR() {
	if r.stream != nil {
		r.stream.cancel()
		r.stream = nil
	}
}

// fromCAR reads the CAR up to a block. Otherwise it closes the CAR and returns nil, also when another gateway
// has sent the block first.
func (r *GatewayReader) fromCAR(ctx context.Context, c cid.Cid) blocks.Block {
	late := time.NewTimer(hedgeDelay)
	defer late.Stop()
	var other *blockRequest
	var answered <-chan struct{}
	for skipped, open := 0, true; open && skipped < maxSkipBytes; {
		var b blocks.Block
		select {
		case b, open = <-r.stream.blocks:
			if !open {
				break
			}
			if r.stream.took(b); dag.Key(b.Cid()) == dag.Key(c) {
				if wanted, err := blocks.NewBlockWithCid(b.RawData(), c); err == nil {
					return wanted
				}
			}
			size := max(len(b.RawData()), minSkipBytes)
			skipped, r.skipped, r.waste = skipped+size, r.skipped+size, r.waste+int64(size)
		case <-late.C:
			other = r.request(ctx, c, r.stream.from)
			answered = other.done
		case <-answered:
			if answered = nil; other.block != nil {
				r.stream.from.setDemoted(true)
				r.closeCAR()
				return nil
			}
		case <-ctx.Done():
			open = false
		}
	}
	if r.closeCAR(); other != nil {
		r.drop(c) // that request leaves out a gateway
	}
	return nil
}

// prefetch requests blocks in parallel. Earlier requests stay while there is room, because the traversal
// returns to them after a subtree.
func (r *GatewayReader) prefetch(ctx context.Context, wanted []cid.Cid) {
	for _, c := range wanted {
		if _, inline := dag.Identity(c); !inline && !r.stream.mayBring(c) {
			r.request(ctx, c, nil)
		}
	}
	for c := range r.ahead {
		if len(r.ahead) > len(wanted)+sourcegateway.Lookahead && !slices.Contains(wanted, c) {
			r.drop(c)
		}
	}
}

// request returns the request for a block, and starts it if necessary.
func (r *GatewayReader) request(ctx context.Context, c cid.Cid, except *gateway) *blockRequest {
	if r.ahead == nil {
		r.ahead = map[cid.Cid]*blockRequest{}
	}
	if r.ahead[c] == nil {
		r.ahead[c] = r.singles.start(ctx, c, except)
	}
	return r.ahead[c]
}

// await returns a single block or nil. It keeps the request unless that has failed.
func (r *GatewayReader) await(ctx context.Context, c cid.Cid) blocks.Block {
	request := r.request(ctx, c, nil)
	select {
	case <-request.done:
		if request.block != nil {
			r.supplier = request.from
			return request.block
		}
		r.drop(c)
		r.rereads.missed = true
	case <-ctx.Done():
	}
	return nil
}

func (r *GatewayReader) drop(c cid.Cid) {
	if request := r.ahead[c]; request != nil {
		request.cancel()
		delete(r.ahead, c)
	}
}
