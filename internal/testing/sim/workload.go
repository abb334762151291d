package sim

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// requestTimeout limits one attempt at a request.
const requestTimeout = 15 * time.Second

// attempts is the maximum number of attempts per request.
const attempts = 4

// Workload runs Clients clients that each send Each random requests on Keys keys through random peers.
type Workload struct {
	Clients, Keys, Each int
	Think               time.Duration // maximum delay between requests
	PinOptions          api.PinOptions

	running sync.WaitGroup
	stop    chan struct{}
	clients *clients
}

// Begin starts the clients.
func (w *Workload) Begin(c *Cluster) {
	w.stop = make(chan struct{})
	w.clients, c.workload = c.clients, w
	w.PinOptions.Origins = c.Origin.addresses()
	for number := range w.Clients {
		rng := c.newRand()
		w.running.Go(func() { w.client(number, rng) })
	}
}

// End stops the clients and waits for them.
func (w *Workload) End() {
	close(w.stop)
	w.Wait()
}

// Wait waits until all clients have finished.
func (w *Workload) Wait() {
	w.running.Wait()
	w.clients.workload = nil
}

func (w *Workload) client(number int, rng *rand.Rand) {
	for n := range w.Each {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Duration(rng.Int64N(int64(w.Think)))):
		}
		w.clients.world.checkQuotas()
		o := &operation{client: number, key: rng.IntN(w.Keys), id: fmt.Sprintf("%s/%d-%d", w.clients.namespace, number, n)}
		switch roll := rng.IntN(10); {
		case roll < 3:
			o.makePin(fmt.Sprintf("c%d.%d", number, n), rng)
		case roll < 5:
			o.kind = opUnpin
		case roll < 6:
			w.bulk(o, rng)
			continue
		default:
			o.kind = opGet
		}
		w.run(o, rng)
	}
}

// makePin turns the operation into a pin with the given name and random replication factors.
func (o *operation) makePin(name string, rng *rand.Rand) {
	o.kind, o.name = opPin, name
	o.max = rng.IntN(4) // 0 means the default
	o.min = 1 + rng.IntN(max(1, o.max))
}

// options returns the pin options of the operation.
func (o *operation) options(common api.PinOptions) api.PinOptions {
	common.Name = o.name
	if o.max > 0 {
		common.ReplicationFactorMin, common.ReplicationFactorMax = o.min, o.max
	}
	return common
}

// run performs an operation with retries and records it.
func (w *Workload) run(o *operation, rng *rand.Rand) {
	w.clients.history.begin(o)
	ambiguous := false
	for attempt := range attempts {
		p := w.clients.world.randomPeer(rng)
		seen, err := w.clients.perform(p, o, w.PinOptions)
		if err == nil {
			w.clients.history.end(o, seen)
			return
		}
		if !errors.Is(err, errNoPeer) {
			ambiguous = ambiguous || !hadNoEffect(err)
		}
		// Some clients give up.
		if o.kind == opGet || attempt > 0 && rng.IntN(4) == 0 {
			break
		}
		time.Sleep(time.Duration(rng.Int64N(int64(time.Second))))
	}
	if !ambiguous {
		w.clients.history.drop(o)
	}
}

var errNoPeer = errors.New("no peer is available")

// hadNoEffect reports whether err guarantees that the request never takes effect.
func hadNoEffect(err error) bool {
	switch api.CodeOf(err) {
	case api.CodeNoLeader, api.CodeNotEnoughPeers, api.CodeConflict, api.CodeInvalid, api.CodeForbidden, api.CodeOverQuota:
		return true
	}
	return false
}

// maxLineDelay is the longest delay between two lines of a bulk write, so that only some lines are
// batched together.
const maxLineDelay = 20 * time.Millisecond

// bulk sends a bulk write of random pins and unpins on distinct keys, with retries. first supplies
// the client and the request ID. The history records each line as a separate operation.
func (w *Workload) bulk(first *operation, rng *rand.Rand) {
	var open []*operation
	for i, key := range rng.Perm(w.Keys)[:1+rng.IntN(w.Keys)] {
		o := &operation{client: first.client, key: key, id: fmt.Sprintf("%s.%d", first.id, i), kind: opUnpin, line: i + 1}
		if rng.IntN(3) > 0 {
			o.makePin("b"+o.id, rng)
		}
		w.clients.history.begin(o)
		open = append(open, o)
	}
	ambiguous := map[*operation]bool{}
	for attempt := range attempts {
		p := w.clients.world.randomPeer(rng)
		refused, err := w.clients.performBulk(p, open, w.PinOptions, rng)
		var again []*operation
		for _, o := range open {
			if o.known {
				continue
			}
			again = append(again, o)
			switch why := refused[o]; {
			case why != nil:
				ambiguous[o] = ambiguous[o] || !hadNoEffect(why)
			case !errors.Is(err, errNoPeer):
				ambiguous[o] = true // the line got no result
			}
		}
		open = again
		if len(open) == 0 || attempt > 0 && rng.IntN(4) == 0 {
			break
		}
		time.Sleep(time.Duration(rng.Int64N(int64(time.Second))))
	}
	for _, o := range open {
		if !ambiguous[o] {
			w.clients.history.drop(o)
		}
	}
}

// performBulk makes one attempt through p. It records the lines that succeeded and returns the
// errors of the rejected ones.
func (c *clients) performBulk(p *Peer, ops []*operation, options api.PinOptions, rng *rand.Rand) (refused map[*operation]error, err error) {
	if !p.up() {
		return nil, errNoPeer
	}
	refused = map[*operation]error{}
	pauses := make([]time.Duration, len(ops))
	for i := range pauses {
		pauses[i] = max(0, time.Duration(rng.Int64N(int64(2*maxLineDelay)))-maxLineDelay)
	}
	err = c.world.use(p, requestTimeout, func(ctx context.Context, proc *process) error {
		next := 0
		for result := range proc.daemon.Cluster().Bulk(c.asCaller(ctx), lines(ops, pauses, options)) {
			if proc.crashed() {
				return nil // the client cannot receive the remaining results
			}
			if next == len(ops) || result.Line != ops[next].line || result.Cid != Cid(ops[next].key) {
				c.world.fail("INV-ANSWER", "result %d of a bulk write is about line %d, %s", next, result.Line, result.Cid)
				return nil
			}
			if why := c.result(ops[next], result); why != nil {
				refused[ops[next]] = why
			}
			next++
		}
		if next < len(ops) && ctx.Err() == nil && !proc.crashed() {
			c.world.fail("INV-ANSWER", "a bulk write of %d lines ended after %d results", len(ops), next)
		}
		return nil
	})
	return refused, err
}

// result records the result of a line, or returns its error.
func (c *clients) result(o *operation, result api.BulkResult) error {
	switch {
	case o.kind == opPin && result.Err == nil:
		c.acknowledged(o, result.Pin, result.Index)
		c.history.end(o, "")
	case o.kind == opUnpin && result.Err == nil:
		c.world.acks.add(result.Index)
		c.history.end(o, result.Pin.Name)
	case o.kind == opUnpin && errors.Is(result.Err, api.ErrNotFound):
		c.history.end(o, "")
	default:
		return result.Err
	}
	return nil
}

// lines yields the operations as bulk lines, each after its delay.
func lines(ops []*operation, pauses []time.Duration, options api.PinOptions) iter.Seq[api.BulkLine] {
	return func(yield func(api.BulkLine) bool) {
		for i, o := range ops {
			time.Sleep(pauses[i])
			line := api.BulkLine{Line: o.line, Cid: Cid(o.key), RequestID: o.id, Unpin: o.kind == opUnpin}
			if !line.Unpin {
				line.Options = o.options(options)
			}
			if !yield(line) {
				return
			}
		}
	}
}
