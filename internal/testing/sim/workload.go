package sim

import (
	"errors"
	"fmt"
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
		o := &operation{client: number, key: rng.IntN(w.Keys), id: fmt.Sprintf("%d-%d", number, n)}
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
	case api.CodeNoLeader, api.CodeNotEnoughPeers, api.CodeConflict, api.CodeInvalid, api.CodeForbidden:
		return true
	}
	return false
}
