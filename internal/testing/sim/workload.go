package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// requestLimit is a client's patience with one attempt.
const requestLimit = 15 * time.Second

// attempts is how often a client repeats a request whose outcome it does not
// know.
const attempts = 4

// Workload lets clients work through random peers until stop is closed, or
// until each has done its share.
type Workload struct {
	Clients, Keys, Each int
	Think               time.Duration // longest pause between requests
	PinOptions          api.PinOptions

	running sync.WaitGroup
	stop    chan struct{}
	clients *clients
}

// Begin starts the clients.
func (w *Workload) Begin(c *Cluster) {
	w.stop = make(chan struct{})
	w.clients, c.working = c.clients, w
	w.PinOptions.Origins = c.Origin.addresses()
	for number := range w.Clients {
		dice := c.dice()
		w.running.Go(func() { w.client(number, dice) })
	}
}

// End stops the clients and waits for them.
func (w *Workload) End() {
	close(w.stop)
	w.Wait()
}

// Wait waits until all clients have done their share.
func (w *Workload) Wait() {
	w.running.Wait()
	w.clients.working = nil
}

func (w *Workload) client(number int, dice *rand.Rand) {
	for n := range w.Each {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Duration(dice.Int64N(int64(w.Think)))):
		}
		o := &operation{client: number, key: dice.IntN(w.Keys), id: fmt.Sprintf("%d-%d", number, n)}
		switch roll := dice.IntN(10); {
		case roll < 3:
			o.pins(fmt.Sprintf("c%d.%d", number, n), dice)
		case roll < 5:
			o.kind = opUnpin
		case roll < 6:
			w.bulk(o, dice)
			continue
		default:
			o.kind = opGet
		}
		w.run(o, dice)
	}
}

// pins makes the operation a pin of a name.
func (o *operation) pins(name string, dice *rand.Rand) {
	o.kind, o.name = opPin, name
	o.max = dice.IntN(4) // 0: the default
	o.min = 1 + dice.IntN(max(1, o.max))
}

// options are those of the operation's pin.
func (o *operation) options(common api.PinOptions) api.PinOptions {
	common.Name = o.name
	if o.max > 0 {
		common.ReplicationFactorMin, common.ReplicationFactorMax = o.min, o.max
	}
	return common
}

// run carries an operation out, with repeats, and records it.
func (w *Workload) run(o *operation, dice *rand.Rand) {
	w.clients.history.begin(o)
	ambiguous := false
	for attempt := range attempts {
		p := w.clients.world.any(dice)
		seen, err := w.clients.perform(p, o, w.PinOptions)
		if err == nil {
			w.clients.history.end(o, seen)
			return
		}
		if !errors.Is(err, errNobody) {
			ambiguous = ambiguous || !harmless(err)
		}
		// Some clients give up.
		if o.kind == opGet || attempt > 0 && dice.IntN(4) == 0 {
			break
		}
		time.Sleep(time.Duration(dice.Int64N(int64(time.Second))))
	}
	if !ambiguous {
		w.clients.history.drop(o)
	}
}

var errNobody = errors.New("nobody to ask")

// harmless says that a request which ended so had no effect and will have none.
func harmless(err error) bool {
	switch api.CodeOf(err) {
	case api.CodeNoLeader, api.CodeNotEnoughPeers, api.CodeConflict, api.CodeInvalid, api.CodeForbidden:
		return true
	}
	return false
}
