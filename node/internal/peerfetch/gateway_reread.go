package peerfetch

import (
	"context"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

const (
	// requestBytes is how many bytes a fetch downloads again to save one request. Each further time it is a quarter.
	requestBytes = 1 << 20
	// fewRequests are not worth saving.
	fewRequests = 3
	// maxFutileRereads is how many rereads in a row may bring nothing new.
	maxFutileRereads = 2
	// maxOutages is how many rereads do not count because the gateway was down.
	maxOutages = 3
	// leafProbes is how many leaves a gateway must send singly to count as one that serves any block. One of
	// them may be the root of another pin.
	leafProbes = 3
)

// rereads is what a reader remembers between its Rereads.
type rereads struct {
	begun, futile, outages int
	cut                    bool // since the last one, the CAR of the entire pin has ended early
	missed                 bool // since the last one, no gateway has sent a single block that was requested
}

// Reread is another download of the CAR of an entire pin, including the blocks that the node has. It saves
// requests after a cut, and is the only way to resume at a gateway that serves nothing but roots.
type Reread struct {
	reader      *GatewayReader
	opened      bool
	down        bool
	allowance   int64 // bytes of known blocks, after which it goes on only if the gateway refuses single ones
	probes      int   // leaves that the gateway has sent singly
	onlyRoots   bool
	probeFailed bool // the last request for a leaf has failed
}

// MayReread reports whether Reread can still be of use.
func (r *GatewayReader) MayReread() bool { return r.recursive && r.rereads.futile < maxFutileRereads }

// Interrupted reports whether the traversal should stop and consider a Reread.
func (r *GatewayReader) Interrupted() bool {
	return r.MayReread() && (r.rereads.cut || r.rereads.missed)
}

// Reread returns nil if it is better to request the missing blocks and their subtrees. local is the size in bytes of
// the blocks that the node has.
func (r *GatewayReader) Reread(missing int, local uint64) *Reread {
	missed, allowance := r.rereads.missed, int64(missing-fewRequests)*requestBytes>>(2*r.rereads.begun)
	r.rereads.cut, r.rereads.missed = false, false
	if !r.MayReread() || !missed && (allowance <= 0 || local > uint64(allowance)) {
		return nil
	}
	if missed { // if the gateway lacks that block, its CAR ends there
		allowance = 0
	}
	r.Release()
	r.rereads.begun++
	r.rereads.futile++
	return &Reread{reader: r, allowance: allowance}
}

// Passed reports whether the CAR has already brought a block, under any CID.
func (p *Reread) Passed(c cid.Cid) bool {
	return p.reader.stream != nil && !p.reader.stream.mayBring(c)
}

// Get returns the next block of a depth-first traversal from the root, or nil if the Reread is over. known says
// that the caller needs the block only for its links.
func (p *Reread) Get(ctx context.Context, c cid.Cid, known bool) blocks.Block {
	r := p.reader
	if !p.opened {
		return p.open(ctx, c)
	}
	if !r.stream.mayBring(c) || !secureHash(c) {
		return nil
	}
	b := r.fromCAR(ctx, c)
	switch {
	case b == nil:
	case !known:
		r.rereads.futile = 0
	case !p.affords(ctx, b):
		r.rereads.futile = maxFutileRereads
		r.closeCAR()
		return nil
	}
	return b
}

// open returns the root, and requests the CAR from the gateway that has sent it.
func (p *Reread) open(ctx context.Context, c cid.Cid) blocks.Block {
	r, began := p.reader, time.Now()
	root := r.await(ctx, c)
	r.drop(c)
	p.opened, r.rereads.missed = true, false
	switch {
	case root != nil && r.singles.servesCARs(r.supplier):
		r.startCAR(ctx, r.supplier, c)
	case root != nil:
	case time.Since(began) >= hedgeDelay: // the gateways have searched for it, and would take as long again
		r.rereads.futile = maxFutileRereads
	case len(r.singles.candidates(c)) > 0 && r.rereads.outages < maxOutages:
		p.down = true
		r.rereads.begun--
		r.rereads.futile--
		r.rereads.outages++
	}
	return root
}

// Down reports whether the gateways have failed at once without refusing the root. The caller should then wait
// for them with Find.
func (p *Reread) Down() bool { return p.down }

// Abandon says that the Reread ends because a new block has come from elsewhere, so it does not count as futile.
func (p *Reread) Abandon() { p.reader.rereads.futile = 0 }

// affords reports whether to go on after a block that the node had.
func (p *Reread) affords(ctx context.Context, b blocks.Block) bool {
	if p.allowance -= int64(len(b.RawData())); p.allowance >= 0 || p.onlyRoots || !dag.IsLeaf(b) {
		return true
	}
	if _, err := p.reader.stream.from.block(ctx, p.reader.singles.namespace, b.Cid()); err != nil {
		p.onlyRoots, p.probeFailed = describe(err).final || p.probeFailed, true // one server error may be temporary
		return ctx.Err() == nil
	}
	p.reader.skipped += len(b.RawData())
	p.probes, p.probeFailed = p.probes+1, false
	return p.probes < leafProbes
}
