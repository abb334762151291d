package model

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// overlapKinds has the steps with concurrent clients. In overlap, Count clients write at once, beside a GC, and the seed
// chooses their requests. In race, the quota is Count pins, and the fault Name lasts For.
func overlapKinds() []kind {
	return []kind{
		{name: "overlap", feature: overlaps, weight: 6, perform: (*run).overlap,
			draw: func(g generator, s *Step) { s.By, s.Count = operator, 2+g.rng.IntN(4) }},
		{name: "race", feature: faults, weight: 6, perform: (*run).race,
			possible: func(r *run, _ Step) bool { _, races := r.driver.(Racer); return races },
			draw: func(g generator, s *Step) {
				clusterWide(g, s)
				s.Count, s.Name, s.For = 2+g.rng.IntN(RaceKeys-1), oneOf(g.rng, g.driver.Faults()...), time.Duration(1+g.rng.IntN(12))*time.Second
			}},
	}
}

// race runs the driver's clients while a fault begins and ends. Their namespace exists only during the step, so the
// model stays as it is, and a write that arrives later is refused.
func (r *run) race(s Step) {
	namespace, quota := fmt.Sprint("race", r.taken(s.Kind)), uint64(s.Count)
	r.addNamespace(namespace, api.NamespaceChange{MaxPins: &quota, MaxPending: new(oneOf[uint64](r.rng, 0, 2))})
	r.driver.(Racer).Race(namespace, func() {
		time.Sleep(time.Second)
		r.striking.Wait()
		r.strike(Step{Fault: s.Name, Seed: r.rng.Uint64()})
		time.Sleep(s.For)
		r.heal()
		time.Sleep(2 * time.Second)
	})
	r.await(func() *Failure {
		if l := r.list(namespace); uint64(len(l.pins)) != l.usage.Pins || l.usage.Pins > quota {
			return r.failure(Misbilled, claimID{}, "%s lists %d pins and counts %d, with a quota of %d", namespace, len(l.pins), l.usage.Pins, quota)
		}
		return nil
	})
	r.removeNamespace(namespace)
	r.result.Reached[stepPrefix+s.Kind]++
}

// call is one of the overlapping requests. Only send runs beside the others, so it must not use the run.
type call struct {
	Step
	send  func(context.Context) error
	check func() // of an answer without an error; may be nil
	apply func()
	err   error
}

// overlap sends each request once. The model takes the order that promises least: the GC and the unpins, then the pins
// by CID, then the uploads. Requests that race for one claim leave it in doubt.
func (r *run) overlap(s Step) {
	clear(r.unpinned)
	calls, admin := r.drawCalls(s), r.admin("")
	var running sync.WaitGroup
	start := func(do func()) {
		delay := time.Duration(r.rng.Int64N(int64(oneOf(r.rng, 1, 20*time.Millisecond, time.Second))))
		running.Go(func() { time.Sleep(delay); do() })
	}
	start(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		_, _ = admin.RepoGC(ctx, false) // it may fail beside pending pins
	})
	for _, c := range calls {
		start(func() { c.err = attempt(c.send) })
	}
	running.Wait()
	r.expire(r.now())
	var failed []Step
	for _, c := range calls {
		r.step = c.Step
		if r.notef("  %s: %v", describe(c.Step), c.err); c.err != nil && !r.isRefusal(c.err) {
			failed = append(failed, c.Step)
		}
		r.applyCall(c, calls)
	}
	for _, again := range failed { // as a step of its own, which must end
		if k, _ := kindOf(again.Kind); k.possible == nil || k.possible(r, again) {
			r.step, r.began = again, r.now()
			k.perform(r, again)
		}
	}
	r.step = s
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) applyCall(c *call, all []*call) {
	if c.err == nil && c.check != nil {
		c.check()
	}
	races := func(other *call) bool { return other != c && other.id() == c.id() }
	switch rival := slices.IndexFunc(all, races); {
	case r.isRefusal(c.err):
	case rival >= 0:
		r.maybe(c.apply)
		r.maybe(all[rival].apply) // it may have come later
	case c.err != nil:
		r.maybe(c.apply)
	default:
		c.apply()
	}
	clear(r.unpinned)
}

// drawCalls returns the requests in the order of the model. A claim gets at most an unpin and one other write.
func (r *run) drawCalls(s Step) (calls []*call) {
	g, steps := generator{run: r, rng: r.rng}, map[string][]Step{}
	for range s.Count {
		one := Step{Kind: oneOf(g.rng, "add", "add", "pin", "unpin"), Namespace: oneOf(g.rng, g.Namespaces...), Item: oneOf(g.rng, s.Item, oneOf(g.rng, g.Items...))}
		if pins := g.removablePins(); one.Kind == "unpin" && len(pins) > 0 {
			id := oneOf(g.rng, pins...)
			one.Namespace, one.Item = id.namespace, id.item
		} else if one.Kind == "unpin" {
			one.Kind = "add"
		}
		if one.Seed = uint64(g.rng.Uint32()); one.Namespace != api.DefaultNamespace {
			one.By = oneOf(g.rng, operator, owner, program)
		}
		k, _ := kindOf(one.Kind)
		k.draw(g, &one)
		alike := slices.Concat(steps["pin"], steps["add"])
		if one.Kind == "unpin" {
			alike = steps["unpin"]
		}
		if !r.denied[one.Item] && !slices.ContainsFunc(alike, func(other Step) bool { return other.id() == one.id() }) {
			steps[one.Kind] = append(steps[one.Kind], one)
		}
	}
	for _, one := range steps["unpin"] {
		calls = append(calls, r.unpinCall(one))
	}
	for _, one := range steps["pin"] {
		one.Outside = one.Outside || len(steps["unpin"]) > 0 // the GC may come between the two
		calls = append(calls, r.pinCall(one))
	}
	for _, one := range steps["add"] {
		calls = append(calls, r.addCall(one))
	}
	return calls
}

func (r *run) unpinCall(s Step) *call {
	to, root := r.rest(s), r.pool[s.Item].cid()
	return &call{Step: s, apply: func() { r.unpinClaims(s) }, send: func(ctx context.Context) error {
		return ignore(to.UnpinPath(ctx, root.String(), client.UnpinOptions{Force: s.Force}))
	}}
}

func (r *run) pinCall(s Step) *call {
	options, req := r.prepare(s)
	to, root := r.rest(s), r.pool[s.Item].cid()
	req.calm, req.warned = false, true
	var result api.PinResult
	return &call{Step: s, apply: func() { r.record(req) }, check: func() { req.warned = r.warns(result.Warning) },
		send: func(ctx context.Context) (err error) {
			result, err = to.Repin(ctx, root.String(), options, api.Reset{All: !s.Amend}, s.Force)
			return err
		}}
}

// addCall may pause in the middle of the upload, so that the other requests meet blocks that have no pin yet.
func (r *run) addCall(s Step) *call {
	content, params, req := r.prepareUpload(s)
	to, wait := r.rest(s), oneOf(r.rng, 0, 100*time.Millisecond, 2*time.Second)
	req.calm = false
	var root api.AddedOutput
	return &call{Step: s, apply: func() { r.record(*req) }, check: func() { _ = r.accept(req, root, nil) },
		send: func(ctx context.Context) error {
			body, contentType := form(content)
			paused := io.MultiReader(io.LimitReader(body, int64(len(content)/2)), pause(wait), body)
			return to.Add(ctx, paused, contentType, params, func(out api.AddedOutput) error { root = out; return nil })
		}}
}

// pause is an empty reader that takes a while.
type pause time.Duration

func (d pause) Read([]byte) (int, error) {
	time.Sleep(time.Duration(d))
	return 0, io.EOF
}
