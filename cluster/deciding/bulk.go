package deciding

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
)

const (
	maxChunksInFlight = 4                // chunks awaiting commit at a time
	maxChunkLines     = api.MaxBulkChunk // lines per chunk
	maxChunkBytes     = 1 << 20          // bytes of options per chunk
	maxResolves       = 16               // concurrent path resolutions
)

// Bulk applies lines and yields one result per line, in order. A failed line does not stop the
// others. Lines for the same CID are applied in sequence; all others are batched into chunks,
// several of which are in flight. A slow consumer of results throttles the reading of lines.
//
// An unanswered chunk is resent with the same request IDs, also to a new leader. Bulk stops when
// ctx is cancelled. It waits for lines to return, so lines must not block after that.
func (c *Pins) Bulk(ctx context.Context, lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkResult] {
	return func(yield func(api.BulkResult) bool) {
		ctx, cancel := context.WithCancel(ctx)
		b := &bulk{c: c, lines: make(chan *bulkLine, api.MaxBulkChunk), slots: make(chan struct{}, maxChunksInFlight),
			order: make(chan *bulkChunk, maxChunksInFlight), busy: map[cid.Cid]*bulkChunk{}}
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { b.read(ctx, lines) })
		running.Go(func() { b.dispatch(ctx) })
		for chunk := range b.order {
			<-chunk.done
			if ctx.Err() != nil {
				return
			}
			for _, result := range chunk.results {
				if !yield(result) {
					return
				}
			}
			<-b.slots
		}
	}
}

// bulk is the pipeline of one bulk write.
type bulk struct {
	c     *Pins
	lines chan *bulkLine  // read but not yet in a chunk
	slots chan struct{}   // one per chunk whose results have not been consumed
	order chan *bulkChunk // chunks in input order

	busy    map[cid.Cid]*bulkChunk // the latest chunk for each CID; may include finished chunks
	running []*bulkChunk           // the chunks in busy
	lastLen int                    // length of the previous chunk
}

// bulkLine is one request of a bulk write. Its CID is known if ready is nil or closed.
type bulkLine struct {
	api.BulkLine
	ready chan struct{}
}

// bulkChunk is a batch of lines that are decided together. No two refer to the same CID.
type bulkChunk struct {
	lines   []api.BulkLine
	size    int
	cids    []cid.Cid // CIDs that the chunk changes or reads
	results []api.BulkResult
	done    chan struct{}
}

// read queues the input lines and starts resolving their paths.
func (b *bulk) read(ctx context.Context, lines iter.Seq[api.BulkLine]) {
	defer close(b.lines)
	var resolving sync.WaitGroup
	defer resolving.Wait()
	slots := make(chan struct{}, maxResolves)
	for line := range lines {
		item := &bulkLine{BulkLine: line}
		if line.Err == nil {
			line.Err = api.AsError(b.c.agreement.AllowsOptions(ctx, line.Options))
			item.Err = line.Err
		}
		if line.Err == nil && !line.Cid.Defined() {
			item.ready = make(chan struct{})
			slots <- struct{}{}
			resolving.Go(func() {
				defer func() { <-slots }()
				defer close(item.ready)
				found, err := b.c.resolver.Resolve(ctx, item.Path)
				item.Cid, item.Err = found, api.AsError(err)
			})
		}
		select {
		case b.lines <- item:
		case <-ctx.Done():
			return
		}
	}
}

// dispatch groups queued lines into chunks and starts them.
func (b *bulk) dispatch(ctx context.Context) {
	defer close(b.order)
	var chunks sync.WaitGroup
	defer chunks.Wait()
	var next *bulkLine // did not fit into the previous chunk
	for {
		if next == nil {
			next = <-b.lines
		}
		if next == nil || ctx.Err() != nil {
			return
		}
		if next.ready != nil {
			<-next.ready
		}
		select {
		case b.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		var chunk *bulkChunk
		chunk, next = b.gather(next)
		b.awaitConflicts(chunk)
		b.order <- chunk // never blocks: order has the same capacity as slots
		chunks.Go(func() { chunk.run(ctx, b.c) })
	}
}

// gather builds a chunk that starts with first, and returns the line that did not fit, if any. It
// keeps adding lines until the oldest chunk in flight finishes. Each chunk costs every peer an
// fsync, so full chunks are cheaper, while a client that sends one line at a time is not delayed.
func (b *bulk) gather(first *bulkLine) (chunk *bulkChunk, rest *bulkLine) {
	chunk = &bulkChunk{done: make(chan struct{}), lines: make([]api.BulkLine, 0, b.lastLen), cids: make([]cid.Cid, 0, b.lastLen)}
	defer func() { b.lastLen = len(chunk.lines) }()
	own := make(map[cid.Cid]bool, b.lastLen)
	for line := first; line != nil; {
		if len(chunk.lines) > 0 && !line.fits(chunk, own) {
			return chunk, line
		}
		chunk.lines = append(chunk.lines, line.BulkLine)
		chunk.size += line.approxSize()
		for _, id := range line.cids() {
			own[id] = true
			chunk.cids = append(chunk.cids, id)
		}
		select {
		case line = <-b.lines:
		default:
			line = b.await()
		}
	}
	return chunk, nil
}

// await returns the next line. It returns nil if no chunk is in flight or the oldest one finishes first.
func (b *bulk) await() *bulkLine {
	for _, other := range b.running {
		select {
		case <-other.done:
			continue
		default:
		}
		select {
		case line := <-b.lines:
			return line
		case <-other.done:
		}
		return nil
	}
	return nil
}

// fits reports whether the line can join chunk: the chunk has room, the line's path is resolved,
// and none of its CIDs is in own, the chunk's CIDs.
func (l *bulkLine) fits(chunk *bulkChunk, own map[cid.Cid]bool) bool {
	if len(chunk.lines) == maxChunkLines || chunk.size+l.approxSize() > maxChunkBytes {
		return false
	}
	if l.ready != nil {
		select {
		case <-l.ready:
		default:
			return false // do not hold up the chunk for this path
		}
	}
	for _, id := range l.cids() {
		if own[id] {
			return false
		}
	}
	return true
}

// cids returns the CIDs that the line changes or reads.
func (l *bulkLine) cids() []cid.Cid {
	switch {
	case l.Err != nil:
		return nil
	case l.Options.PinUpdate.Defined() && l.Import == nil:
		return []cid.Cid{l.Cid.Cid, l.Options.PinUpdate.Cid}
	}
	return []cid.Cid{l.Cid.Cid}
}

// approxSize estimates the line's encoded size in bytes.
func (l *bulkLine) approxSize() int {
	o := l.Options
	n := 256 + len(o.Name) + 64*(len(o.Origins)+len(o.UserAllocations)+len(o.Prefer))
	for _, tag := range slices.Concat(o.Require, o.Avoid, o.SpreadBy) {
		n += len(tag) + 16
	}
	for key, value := range o.Metadata {
		n += len(key) + len(value) + 16
	}
	if l.Import != nil {
		n += 64 * len(l.Import.Allocations)
	}
	return n
}

// awaitConflicts waits for earlier chunks that share a CID with chunk.
func (b *bulk) awaitConflicts(chunk *bulkChunk) {
	running := b.running[:0]
	for _, other := range b.running {
		select {
		case <-other.done:
			for _, id := range other.cids {
				if b.busy[id] == other {
					delete(b.busy, id)
				}
			}
		default:
			running = append(running, other)
		}
	}
	clear(b.running[len(running):])
	b.running = append(running, chunk)
	for _, id := range chunk.cids {
		if other := b.busy[id]; other != nil && other != chunk {
			<-other.done
		}
		b.busy[id] = chunk
	}
}

// run sends the chunk to the leader and stores its results.
func (k *bulkChunk) run(ctx context.Context, c *Pins) {
	defer close(k.done)
	valid := k.lines[:0]        // lines to send together
	var others []api.BulkResult // results of the other lines
	var places []int            // their indexes in the chunk
	var noLeader *api.Error     // fails the remaining lines, which would each wait for a leader again
	for i, line := range k.lines {
		if line.Err == nil {
			line.Err = noLeader
		}
		switch {
		case line.Err != nil:
			others, places = append(others, api.BulkResult{Line: line.Line, Cid: line.Cid, Err: line.Err}), append(places, i)
		case line.Unpin && line.Claim != nil:
			result := c.unpinRequest(ctx, line)
			if result.Err != nil && result.Err.Code == api.CodeNoLeader {
				noLeader = result.Err
			}
			others, places = append(others, result), append(places, i)
		default:
			valid = append(valid, line)
		}
	}
	k.lines = nil
	if len(valid) > 0 {
		var err error
		if k.results, err = c.BulkChunk(ctx, valid); err != nil {
			k.results = make([]api.BulkResult, len(valid))
			for i, line := range valid {
				k.results[i] = api.BulkResult{Line: line.Line, Cid: line.Cid, Err: api.AsError(err)}
			}
		}
	}
	for i, place := range places {
		k.results = slices.Insert(k.results, place, others[i])
	}
}

// unpinRequest applies a line that removes one claim. It is not sent in a chunk, because a leader of an
// earlier release would ignore the key there and remove all of the namespace's claims.
func (c *Pins) unpinRequest(ctx context.Context, line api.BulkLine) api.BulkResult {
	result, err := c.Unpin(ctx, api.UnpinRequest{Cid: line.Cid, Claim: line.Claim, RequestID: line.RequestID, Force: line.Force,
		Revision: line.Revision, Confirm: line.Confirm, AnyProtects: true})
	return api.BulkResult{Line: line.Line, Cid: line.Cid, Pin: result.Pin, Index: result.Index, Warning: result.Warning, Err: api.AsError(err)}
}

// markUnknown turns the rejections in a resent chunk into unknown_outcome, because the earlier
// attempt may have applied the lines. An unpin's not_found is definite: the log remembers an
// applied unpin.
func markUnknown(lines []api.BulkLine, results []api.BulkResult) {
	for i, result := range results {
		if result.Err != nil && !(lines[i].Unpin && errors.Is(result.Err, api.ErrNotFound)) {
			results[i].Err = api.AsError(agreement.Unknown(result.Err))
		}
	}
}

// BulkChunk applies up to MaxBulkChunk lines, no two of which may refer to the same CID, and
// returns their results in order. An error applies to all lines and has the same codes as Pin.
func (c *Pins) BulkChunk(ctx context.Context, lines []api.BulkLine) ([]api.BulkResult, error) {
	restoresClaims := slices.ContainsFunc(lines, func(line api.BulkLine) bool { return line.Import != nil && line.Import.Claim != nil })
	if err := c.allowsClaims(ctx, restoresClaims); err != nil {
		return nil, err
	}
	for i := range lines {
		// Imports are idempotent and need no request ID. See docs/internals/decisions/writes.md.
		if lines[i].RequestID == "" && lines[i].Import == nil {
			lines[i].RequestID = agreement.NewRequestID()
		}
	}
	if len(lines) > 0 {
		by := c.caller(ctx)
		lines[0].By = &by
	}
	ambiguous := false
	attempt := func(results []api.BulkResult, err error) ([]api.BulkResult, error) {
		ambiguous = ambiguous || errors.Is(err, api.ErrUnavailable) || errors.Is(err, api.ErrUnknownOutcome)
		return results, err
	}
	results, err := agreement.Ask(ctx, c.agreement, lines,
		func(ctx context.Context, lines []api.BulkLine) ([]api.BulkResult, error) {
			return attempt(c.decider.bulkWithRoom(ctx, lines))
		},
		func(ctx context.Context, leader peer.ID, lines []api.BulkLine) ([]api.BulkResult, error) {
			return attempt(c.remote.Bulk(ctx, leader, lines))
		})
	if err == nil && len(results) != len(lines) {
		err = api.Errorf(api.CodeInternal, "the leader returned %d results for %d lines", len(results), len(lines))
	}
	if err == nil && ambiguous {
		markUnknown(lines, results)
	}
	for _, result := range results {
		c.agreement.SawWrite(result.Index)
	}
	return results, err
}
