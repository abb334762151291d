package sim

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// kind is the type of an operation.
type kind string

const (
	opPin   kind = "pin"
	opUnpin kind = "unpin"
	opGet   kind = "get"
)

// operation is one client request, including its retries. Every pin has a unique name, so a read
// shows which write it observed.
type operation struct {
	kind   kind
	key    int
	client int
	name   string // pin name
	id     string // request ID
	line   int    // line in a bulk write, from 1; 0 for a single request

	min, max int // replication factors; 0 means the default

	call, ret int64  // logical times; ret is math.MaxInt64 while the outcome is unknown
	seen      string // name of the pin that was read or removed; "" if there was none
	known     bool   // the outcome is known
}

func (o *operation) String() string {
	what := string(o.kind)
	if o.line > 0 {
		what = fmt.Sprintf("line %d: %s", o.line, o.kind)
	}
	if o.kind == opPin {
		return fmt.Sprintf("client %d: %s %d as %s, known %v [%d,%d]", o.client, what, o.key, o.name, o.known, o.call, o.ret)
	}
	return fmt.Sprintf("client %d: %s %d -> %q, known %v [%d,%d]", o.client, what, o.key, o.seen, o.known, o.call, o.ret)
}

// history records the clients' operations. It uses a logical clock, because the bubble's clock does
// not advance between events.
type history struct {
	mu    sync.Mutex
	clock int64
	ops   []*operation
}

func (h *history) begin(o *operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	o.call, o.ret = h.clock, math.MaxInt64
	h.ops = append(h.ops, o)
}

// end records the outcome of an operation.
func (h *history) end(o *operation, seen string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	o.ret, o.seen, o.known = h.clock, seen, true
}

// drop removes an operation that certainly had no effect.
func (h *history) drop(o *operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = slices.DeleteFunc(h.ops, func(other *operation) bool { return other == o })
}

// all returns the operations in call order, except unfinished reads.
func (h *history) all() []*operation {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.ops), func(o *operation) bool { return o.kind == opGet && !o.known })
}

// register is the sequential specification of one key. Its state is the pin's name, or "" if it is not pinned.
var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		o, now := input.(*operation), state.(string)
		switch {
		case o.kind == opPin:
			return true, o.name
		case o.kind == opGet:
			return o.seen == now, now
		case !o.known:
			return true, ""
		case o.seen == "": // there was nothing to unpin
			return now == "", ""
		}
		return o.seen == now, ""
	},
	DescribeOperation: func(input, _ any) string { return input.(*operation).String() },
}

// check tests each key's history for linearizability and returns the operations of the first key
// that fails. Keys are independent. Call it outside the bubble, because its timeout needs real time.
func (h *history) check() ([]*operation, porcupine.CheckResult) {
	for _, key := range h.keys() {
		var keyOps []*operation
		var ops []porcupine.Operation
		for _, o := range h.all() {
			if o.key == key {
				keyOps = append(keyOps, o)
				ops = append(ops, porcupine.Operation{ClientId: o.client, Input: o, Call: o.call, Return: o.ret})
			}
		}
		if result := porcupine.CheckOperationsTimeout(register, ops, 20*time.Second); result != porcupine.Ok {
			return keyOps, result
		}
	}
	return nil, porcupine.Ok
}

// possible returns the names that a key may finally have: those of the writes that no acknowledged
// write strictly followed.
func (h *history) possible(key int) map[string]bool {
	names := map[string]bool{}
	var writes []*operation
	for _, o := range h.all() {
		if o.key == key && o.kind != opGet && !(o.kind == opUnpin && o.known && o.seen == "") {
			writes = append(writes, o)
		}
	}
	acknowledged := false
	for _, o := range writes {
		acknowledged = acknowledged || o.known
		followed := slices.ContainsFunc(writes, func(later *operation) bool { return later.known && later.call > o.ret })
		if !followed {
			names[o.name] = true // "" for an unpin
		}
	}
	if !acknowledged {
		names[""] = true
	}
	return names
}

// keys returns the keys that occur in the history.
func (h *history) keys() []int {
	var keys []int
	for _, o := range h.all() {
		if !slices.Contains(keys, o.key) {
			keys = append(keys, o.key)
		}
	}
	return keys
}

// acks records the log indexes of acknowledged writes, which must survive crashes.
type acks struct {
	mu      sync.Mutex
	indexes []uint64
}

func (a *acks) add(index uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.indexes = append(a.indexes, index)
}

// upTo returns the highest acknowledged index that is at most index.
func (a *acks) upTo(index uint64) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := uint64(0)
	for _, acked := range a.indexes {
		if acked <= index {
			last = max(last, acked)
		}
	}
	return last
}
