package model

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// Options adapts a run to its driver.
type Options struct {
	// Patience is how long a cluster without faults may take to repair itself.
	Patience time.Duration
	// TempDir is an empty directory for the cache of backups.
	TempDir string
	// SimulatedTime allows steps that wait for hours, and Setup.ClockOffset.
	SimulatedTime bool
}

// Result is the outcome of a run.
type Result struct {
	Plan    Plan // with the steps that were begun, so that it replays the run
	Failure *Failure
	Trace   []string // the steps with their times and answers
	Reached Coverage

	seen map[uint64]observation // in a variant, by the seed of the step
}

// run is the state of the test beside the model.
type run struct {
	Setup
	options Options
	driver  Driver
	*promises
	result Result

	variant *variant         // nil without a property
	unsure  map[claimID]bool // see observation
	answers answers          // of the step

	step     Step
	began    time.Time  // of the step
	rng      *rand.Rand // of the step
	striking sync.WaitGroup
	faulty   bool      // a temporary fault may be active
	shaken   bool      // the cluster may not have recovered from one
	healed   time.Time // when the last one ended

	live, dead []Peer // members that are running, and those that are destroyed but not removed
	draining   []Peer // at most one
	lostPeer   bool   // one has been destroyed
	lostDisks  map[int]int
	unnoticed  bool               // a disk has lost something that only a scrub finds
	rotten     map[Peer][]cid.Cid // blocks that no read may have met yet

	copied *storeCopy // nil if there is none to put back

	clients  map[login]*client.Client
	tokens   map[string]map[actor]api.Token
	offered  map[string]bool    // the items outside the cluster
	requests map[claimID]string // the requestid of the Pinning Service API
	shared   map[string]string  // the settings of the cluster, as last acknowledged
	sites    sites
	saved    saved

	mu     sync.Mutex
	routes []string // the step's successful writes
}

// Run carries out a plan, and stops at the first violation.
func Run(driver Driver, plan Plan, options Options) (result Result) {
	if !options.SimulatedTime {
		plan.ClockOffset = 0 // real processes read the system clock
	}
	r := &run{Setup: plan.Setup, options: options, driver: driver, promises: newPromises(newPool(plan.Seed, plan.ChunkBytes), plan.ClockOffset),
		result:  Result{Plan: Plan{Setup: plan.Setup, Steps: []Step{}}, Reached: Coverage{}, seen: map[uint64]observation{}},
		variant: plan.variant, unsure: map[claimID]bool{}, rng: rand.New(rand.NewPCG(plan.Seed, 0)),
		live: driver.Peers(), lostDisks: map[int]int{}, rotten: map[Peer][]cid.Cid{}, tokens: map[string]map[actor]api.Token{},
		clients: map[login]*client.Client{}, offered: map[string]bool{}, requests: map[claimID]string{}, sites: newSites(), saved: newSaved()}
	defer func() {
		r.striking.Wait()
		switch p := recover().(type) {
		case nil:
		case *Failure:
			r.result.Failure = p
		default:
			panic(p)
		}
		result = r.result
	}()
	r.step = Step{Kind: "set-up"}
	if r.setUp(); r.variant != nil {
		r.performVariant(plan)
		return r.result
	}
	for step := range r.steps(plan) {
		r.perform(step)
	}
	r.step = Step{Kind: "end"}
	r.finish()
	return r.result
}

// perform carries out a step, unless the model is in a state in which it means nothing.
func (r *run) perform(s Step) (performed bool) {
	k, _ := kindOf(s.Kind)
	if r.expire(r.now()); k.possible != nil && !k.possible(r, s) {
		return false
	}
	r.step, r.began, r.rng, r.answers = s, r.now(), rand.New(rand.NewPCG(s.Seed, 1)), answers{}
	r.result.Plan.Steps = append(r.result.Plan.Steps, s)
	r.notef("%s", describe(s))
	if s.Fault != "" {
		r.strike(s)
	}
	k.perform(r, s)
	r.striking.Wait()
	r.countRoutes(k)
	return true
}

// strike injects the fault of a step beside it.
func (r *run) strike(s Step) {
	r.faulty = true
	r.disturb()
	clear(r.unpinned) // a full disk starts a GC
	r.result.Reached[faultPrefix+s.Fault]++
	delay := time.Duration(r.rng.Int64N(int64(oneOf(r.rng, 10*time.Millisecond, 100*time.Millisecond, 2*time.Second))))
	r.striking.Go(func() {
		time.Sleep(delay)
		r.driver.Inject(s.Fault, s.Seed)
	})
}

// machines waits for the step's fault, because the driver changes one thing at a time.
func (r *run) machines() Machines {
	r.striking.Wait()
	return r.driver
}

// taken counts the steps of a kind that the run has begun.
func (r *run) taken(kind string) (n int) {
	for _, s := range r.result.Plan.Steps {
		if s.Kind == kind {
			n++
		}
	}
	return n
}

// heal ends the faults, and waits until every peer has a leader and the latest pinset.
func (r *run) heal() {
	if !r.faulty {
		return
	}
	r.machines().Heal()
	r.faulty, r.healed = false, r.now()
	r.catchUp()
}

func (r *run) catchUp() {
	for _, p := range r.live {
		r.insist(func(ctx context.Context) error {
			return ignore(r.restAt(r.driver.Endpoint(p), Step{}).Reading(api.ReadPoint{Consistent: true}).Count(ctx, api.PinFilter{}))
		})
	}
}

// awaitLeader is heal, also after a loss or a change of the leader.
func (r *run) awaitLeader() {
	r.heal()
	r.catchUp()
}

func (r *run) notef(format string, args ...any) {
	r.result.Trace = append(r.result.Trace, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// requestTimeout limits one attempt.
const requestTimeout = 90 * time.Second

// attempt calls do with a time limit.
func attempt(do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	return do(ctx)
}

// isRefusal reports whether an error says that the request had no effect, and will have none if it is repeated.
func (r *run) isRefusal(err error) bool {
	switch api.CodeOf(err) {
	case api.CodeInvalid, api.CodeForbidden, api.CodeNotFound, api.CodeProtected, api.CodeOverQuota, api.CodeGone:
		return true
	case api.CodeNotEnoughPeers, api.CodeConflict, api.CodeNoSpace:
		return !r.faulty
	}
	return false
}

// send repeats a request until it succeeds or is refused. After two failures it ends the faults. unsure says that
// an attempt without an answer may have taken effect.
func (r *run) send(do func(context.Context) error) (unsure bool, err error) {
	const attempts = 6
	for n := range attempts {
		if err = attempt(do); err == nil {
			return unsure, nil
		}
		if r.notef("  %v", err); r.isRefusal(err) {
			r.answers.refusals = append(r.answers.refusals, string(api.CodeOf(err)))
			return unsure, err
		}
		if unsure, r.answers.repeated = true, true; n > 0 {
			r.heal()
		}
		time.Sleep(time.Second << n)
	}
	r.fail(Unavailable, claimID{namespace: r.step.Namespace, item: r.step.Item}, "a cluster without faults keeps failing a request: %v", err)
	return unsure, err
}

// write sends a request and applies its outcome to the model. It reports whether the cluster acknowledged it.
func (r *run) write(do func(context.Context) error, apply func()) bool {
	unsure, err := r.send(do)
	switch r.expire(r.now()); {
	case err == nil:
		apply()
		r.result.Reached[stepPrefix+r.step.Kind]++
	case unsure:
		r.maybe(apply)
	}
	return err == nil
}

// insist sends a request that the cluster has no reason to refuse.
func (r *run) insist(do func(context.Context) error) {
	if _, err := r.send(do); err != nil {
		r.fail(Refused, claimID{namespace: r.step.Namespace, item: r.step.Item}, "a valid request is refused: %v", err)
	}
}

// await repeats a check until it passes. It fails with the last violation when the patience ends.
func (r *run) await(check func() *Failure) {
	began := time.Now()
	for {
		r.expire(r.now())
		failure := check()
		if failure == nil {
			return
		}
		if patience := r.options.Patience + failure.grace; time.Since(began) > patience {
			failure.Text += fmt.Sprintf(" (after %s without faults)", patience)
			panic(failure)
		}
		time.Sleep(max(500*time.Millisecond, time.Since(began)/4))
	}
}

// peer returns a live peer by its number.
func (r *run) peer(number int) (Peer, bool) {
	i := slices.IndexFunc(r.live, func(p Peer) bool { return p.Number == number })
	if i < 0 {
		return Peer{}, false
	}
	return r.live[i], true
}
