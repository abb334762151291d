package transition

import (
	"cmp"
	"crypto/rand"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Event is the occasion for a change of form.
type Event int

// The events. Those from AddWhole on need a pin with a Sharding.
const (
	WriteShards Event = iota // a pin asks for shards, or an add has written Wanted.Given
	Import                   // an export or a backup has the layout Wanted.Given
	Convert                  // a caller asks for Wanted.Form
	Claims                   // the claims need Wanted.Form, which the pin does not have
	NoRoom                   // a holder cannot store a whole copy, and a claim asks for shards
	AddWhole                 // an add has written whole copies of a pin that has only shards
	PinAgain                 // a pin by CID names content that is pinned
	Unplaced                 // the builder finds too few peers for a stripe
	WrongParity              // the builder cannot decode the stripes that it has stored
	Review                   // the leader looks at the pin; Wanted.Form is for whole copies that a conversion has finished
)

// Wanted is what an event asks for.
type Wanted struct {
	Form         api.Form      // in a write, replicated shards leave a coded pin as it is
	Owner        bool          // the caller decides the form, whatever other namespaces have asked for
	ShardSize    uint64        // of a new layout; in a conversion, 0 keeps the present size
	MinShardSize uint64        // the least that it then keeps
	Given        *api.Sharding // a layout that comes with the event, or nil
	Layout       string        // an unused ID, for a new layout
}

// Step is the result of Next. The zero value leaves the pin as it is.
type Step struct {
	Needs     Fact                  // if set, nothing is decided until this fact is known
	Change    *state.ShardingChange // nil if the form stays
	PlaceRoot bool                  // the root needs other holders after Change
	Waits     bool                  // the wanted form must wait for the next layout
	Refusal   error
}

// Next returns what an event does to the form of current, whose Revision is 0 if it is new. No step gives up a form
// that may be complete for one that is not (INV-FORM). Most facts cost a query, so it names one at a time.
func Next(current api.Pin, wanted Wanted, facts Facts, event Event) Step {
	d := decision{pin: current, now: current.Sharding, Wanted: wanted, facts: facts}
	if step := d.after(event); d.needs == 0 {
		return step
	}
	return Step{Needs: d.needs}
}

// Decide calls Next with a random Wanted.Layout, and gathers each fact that it needs once. A refusal is an error.
func Decide(current api.Pin, wanted Wanted, event Event, gather func(Fact) (bool, error)) (_ Step, err error) {
	wanted.Layout = rand.Text()
	for facts := (Facts{}); ; {
		step := Next(current, wanted, facts, event)
		if step.Needs == 0 {
			return step, step.Refusal
		}
		if facts[step.Needs], err = gather(step.Needs); err != nil {
			return Step{}, err
		}
	}
}

// decision has the arguments of one call of Next.
type decision struct {
	Wanted
	pin   api.Pin
	now   *api.Sharding // of pin
	facts Facts
	needs Fact // the first that was read and is unknown
}

func (d *decision) is(fact Fact) bool {
	holds, known := d.facts[fact]
	if !known {
		d.needs = cmp.Or(d.needs, fact)
	}
	return holds
}

func (d *decision) after(event Event) Step {
	switch {
	case event == WriteShards:
		return d.writeShards()
	case event == Import:
		return d.imported(*d.Given)
	case (event == Convert || event == Claims) && d.needsNext():
		return Step{Waits: true}
	case event == Convert && d.Form == api.FormWhole:
		return d.toWhole()
	case event == Convert:
		return d.toShards()
	case event == Claims:
		return d.followClaims()
	case event == NoRoom && d.now == nil && d.hasNoWholeCopy():
		return to(d.newLayout(api.ShardsBuilding, d.ShardSize, d.Form.Code()))
	case event == AddWhole:
		return d.addWhole()
	case event == PinAgain && d.now.Target().State == api.ShardsStored && d.is(ShardsLost):
		return to(d.refetched()) // repair cannot, because no node outside the cluster has the manifest of a shard
	case event == Unplaced && d.now.State == api.ShardsBuilding && d.is(WholeFits):
		return to(inState(*d.now, api.ShardsSplitting)) // it would have no copy until the lost peer is replaced
	case event == WrongParity:
		return to(d.restarted(*d.now))
	case event == Review:
		return d.review()
	}
	return Step{}
}

// to returns the step to a form, which is nil for whole copies.
func to(form *api.Sharding) Step { return Step{Change: &state.ShardingChange{To: form}} }
