package tracing

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

const (
	// tableSize is the number of trace contexts, and of finished fetches, that a peer keeps.
	tableSize = 16384
	// followTime is how long after a commit a fetch may start and still belong to its trace. It ends the
	// trace of a pin that keeps failing.
	followTime = time.Hour
)

// pinKey identifies one version of a pin, so that a later repair or request is not mistaken for it.
type pinKey struct {
	cid      api.Cid
	revision uint64
}

// attempt is a finished fetch.
type attempt struct {
	start, end    time.Time
	blocks, bytes uint64
	code          api.Code // empty on success
}

// expectation is the trace context of a pin that this peer has yet to fetch.
type expectation struct {
	parent trace.SpanContext
	until  time.Time
}

// fetchTable matches fetches with trace contexts. A small pin is often fetched before its context
// arrives, so the table also keeps the latest fetches that had none.
type fetchTable struct {
	mu       sync.Mutex
	expected *simplelru.LRU[pinKey, expectation]
	finished *simplelru.LRU[pinKey, attempt]
}

func newFetchTable() *fetchTable {
	expected, _ := simplelru.NewLRU[pinKey, expectation](tableSize, nil) // fails only for a size below 1
	finished, _ := simplelru.NewLRU[pinKey, attempt](tableSize, nil)
	return &fetchTable{expected: expected, finished: finished}
}

// addContext records the trace context of a pin, and returns its fetch if that has already finished.
func (f *fetchTable) addContext(key pinKey, parent trace.SpanContext) (fetch attempt, found bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fetch, found = f.finished.Peek(key); found {
		f.finished.Remove(key)
	}
	if !found || fetch.code != "" {
		f.expected.Add(key, expectation{parent, time.Now().Add(followTime)})
	}
	return fetch, found
}

// addFetch records a finished fetch, and returns its trace context if that is known.
func (f *fetchTable) addFetch(key pinKey, fetch attempt) (parent trace.SpanContext, found bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	expected, found := f.expected.Peek(key)
	if !found {
		f.finished.Add(key, fetch)
		return parent, false
	}
	late := fetch.start.After(expected.until)
	if late || fetch.code == "" {
		f.expected.Remove(key)
	}
	return expected.parent, !late
}

// Expect makes this peer's fetches of pins part of their traces. It implements rpc.Tracing.
func (t *Tracer) Expect(pins []rpc.TracedPin) {
	for _, pin := range pins {
		key, parent := pinKey{pin.Cid, pin.Revision}, parseTraceParent(pin.TraceParent)
		if !parent.IsSampled() {
			continue
		}
		if fetch, found := t.fetches.addContext(key, parent); found {
			t.recordFetch(parent, key, fetch)
		}
	}
}

// Progress receives the running totals of a fetch. It may be called from any goroutine.
type Progress = func(blocks, bytes uint64)

// Fetch calls fetch, which fetches pin and reports to the Progress that it is given, and records a
// span if the pin belongs to a traced request.
func (t *Tracer) Fetch(pin api.Pin, progress Progress, fetch func(Progress) error) error {
	var blocks, bytes atomic.Uint64
	start := time.Now()
	err := fetch(func(totalBlocks, totalBytes uint64) {
		blocks.Store(totalBlocks)
		bytes.Store(totalBytes)
		progress(totalBlocks, totalBytes)
	})
	key, done := pinKey{pin.Cid, pin.Revision}, attempt{start, time.Now(), blocks.Load(), bytes.Load(), api.CodeOf(err)}
	if parent, found := t.fetches.addFetch(key, done); found {
		t.recordFetch(parent, key, done)
	}
	return err
}

func (t *Tracer) recordFetch(parent trace.SpanContext, key pinKey, fetch attempt) {
	s := t.start(parent, "fetch", trace.WithSpanKind(trace.SpanKindConsumer), trace.WithTimestamp(fetch.start), trace.WithAttributes(
		attribute.Int64("holdfast.fetch.blocks", int64(fetch.blocks)), attribute.Int64("holdfast.fetch.bytes", int64(fetch.bytes))))
	s.SetCid(key.cid)
	s.end(fetch.code, trace.WithTimestamp(fetch.end))
}
