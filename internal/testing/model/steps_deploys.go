package model

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// versionBytes is the size of each version that the step "outgrow quota" deploys.
	versionBytes = 1000
	// keptTargets is the number of versions for which its quotas have room: the current and two earlier ones.
	keptTargets = 3
	// withTrash is the name of a step whose versions are synced, and retired to a trash under max-bytes.
	withTrash = "trash"
	// withAll is withTrash, but the versions are published too, and max-pins also applies.
	withAll = "all"
)

func deployKinds() []kind {
	return append(boundKinds(), kind{name: "outgrow quota", feature: names, weight: 3, perform: (*run).outgrowQuota,
		draw: func(g generator, s *Step) {
			clusterWide(g, s)
			s.Name = oneOf(g.rng, "max-bytes", "max-pins", withTrash, withAll)
		},
		possible: func(r *run, _ Step) bool { return r.variant == nil }}) // it changes nothing that a property compares
}

// outgrowQuota deploys a site until the quota s.Name has no room for its oldest target, which must go instead of a
// deploy being refused. The customer and its content exist only during the step. The fault strikes again at the end.
func (r *run) outgrowQuota(s Step) {
	r.awaitLeader()
	customer := Step{Namespace: fmt.Sprint("deployer", r.taken(s.Kind)), By: program, Name: "site"}
	quota := api.NamespaceChange{MaxPins: new(uint64(keptTargets + 1))} // a deploy briefly has two pins
	if s.Name != "max-pins" {
		quota = api.NamespaceChange{MaxBytes: new(uint64(keptTargets*versionBytes - 1))} // the allowance is as large
	}
	check := r.checkTargets
	switch s.Name {
	case withTrash:
		quota.TrashSeconds, check = new(uint64(longTrash.Seconds())), r.checkRetired
	case withAll:
		quota.TrashSeconds, quota.MaxPins, check = new(uint64(longTrash.Seconds())), new(uint64(keptTargets+2)), r.checkCharged
	}
	r.addNamespace(customer.Namespace, quota)
	r.tokens[customer.Namespace] = map[actor]api.Token{}
	r.createToken(customer.Namespace, customer.By)
	r.awaitLeader() // every peer then knows the token
	name := r.createName(customer).Name
	var versions []*item
	for n := range keptTargets + 1 {
		text, last := fmt.Appendf(nil, "%*s", versionBytes, fmt.Sprint(customer.Namespace, " version ", n)), n == keptTargets
		version := &item{root: merkledag.NewRawNode(text), file: text}
		if !r.deploy(customer, version, last && s.Fault != "") {
			break
		}
		versions = append(versions, version)
		r.heal()
		r.await(func() *Failure { return check(customer, versions, last && s.Fault != "") })
		if last {
			r.result.Reached[stepPrefix+s.Kind]++
		}
		if last && s.Name == withTrash {
			r.result.Reached[checkPrefix+"evicted version"]++
			r.restoreBesideRetired(customer)
		} else if last {
			r.await(func() *Failure { return r.checkServed(name, version) })
			r.result.Reached[checkPrefix+"evicted target"]++
		}
		if last && s.Name == withAll {
			r.retireUnpublished(customer, versions)
		}
	}
	r.removeNamespace(customer.Namespace)
}

// deploy adds a version, publishes it and leaves it to the name. It returns false if the cluster has refused a
// request for another reason than the quota, or after an attempt whose outcome is unknown.
func (r *run) deploy(customer Step, version *item, withFault bool) bool {
	accepted := func(do func(context.Context) error) bool {
		unsure, err := r.send(do)
		if api.CodeOf(err) == api.CodeOverQuota && !unsure {
			r.fail(Refused, claimID{}, "earlier versions block a deploy of %s: %v", customer.Namespace, err)
		}
		return err == nil
	}
	if r.step.Name == withTrash || r.step.Name == withAll {
		return r.deployBySync(customer, version, withFault, accepted)
	}
	params := api.NewAddParams()
	params.CidVersion, params.RawLeaves = 1, true
	if !accepted(func(ctx context.Context) error {
		body, contentType := form(version.file)
		return r.rest(customer).Add(ctx, body, contentType, params, func(api.AddedOutput) error { return nil })
	}) {
		return false
	}
	if withFault {
		r.strike(r.step)
	}
	return accepted(r.publishing(customer, version)) &&
		accepted(func(ctx context.Context) error { return ignore(r.rest(customer).Unpin(ctx, version.cid())) })
}

func (r *run) publishing(customer Step, version *item) func(context.Context) error {
	target := api.NameTarget{Path: api.Path("/ipfs/" + version.cid().String())}
	return func(ctx context.Context) error {
		return ignore(r.rest(customer).PublishOwnedName(ctx, api.NamePublish{Label: customer.Name, NameTarget: target}))
	}
}

// deployBySync is deploy for a version of a sync that retires the one before it.
func (r *run) deployBySync(customer Step, version *item, withFault bool, accepted func(func(context.Context) error) bool) bool {
	if !accepted(func(ctx context.Context) error {
		pin := api.SyncPin{Options: api.PinOptions{Name: customer.Name}}
		return ignore(r.rest(customer).SyncUpload(ctx, pin, bytes.NewReader(CAR([]blocks.Block{version.root}))))
	}) {
		return false
	}
	if withFault {
		r.strike(r.step)
	}
	if r.step.Name == withAll && !accepted(r.publishing(customer, version)) {
		return false
	}
	var old []api.SyncVersion
	return accepted(func(ctx context.Context) (err error) {
		old, err = r.rest(customer).SyncRetire(ctx, api.SyncRetention{Name: customer.Name, Keep: 1, Newest: version.cid()})
		return err
	}) && !slices.ContainsFunc(old, func(v api.SyncVersion) bool { return !v.Retired })
}

// checkRetired checks that a customer pays only for its newest version, and has as many earlier ones in its trash
// as the allowance holds.
func (r *run) checkRetired(customer Step, versions []*item, _ bool) *Failure {
	l, want := r.list(customer.Namespace), min(len(versions), keptTargets)-1
	switch {
	case !l.has(versions[len(versions)-1].cid(), false, false):
		r.fail(Unpinned, claimID{}, "%s has lost its newest version, and has: %s", customer.Namespace, describePins(l.pins))
	case len(l.pins) != 1 || len(l.entries) != want:
		return r.failure(Surplus, claimID{}, "%s has %d versions and %d in its trash, want 1 and %d", customer.Namespace, len(l.pins), len(l.entries), want)
	case l.usage != (api.NamespaceUsage{Pins: 1, Bytes: versionBytes}):
		return r.failure(Misbilled, claimID{}, "%s uses %+v for one version", customer.Namespace, l.usage)
	}
	return nil
}

// retireUnpublished stores a version as a sync does that is then killed, and has it retired to make room for the next.
func (r *run) retireUnpublished(customer Step, versions []*item) {
	r.awaitLeader()
	block := merkledag.NewRawNode(fmt.Appendf(nil, "%*s", versionBytes, customer.Namespace+" unpublished"))
	if _, err := r.send(func(ctx context.Context) error {
		pin := api.SyncPin{Options: api.PinOptions{Name: customer.Name}}
		return ignore(r.rest(customer).SyncUpload(ctx, pin, bytes.NewReader(CAR([]blocks.Block{block}))))
	}); err != nil {
		return
	}
	retention := api.SyncRetention{Name: customer.Name, Keep: 1, Published: versions[len(versions)-1].cid(), Size: versionBytes}
	r.await(func() *Failure {
		r.insist(func(ctx context.Context) error { return ignore(r.rest(customer).SyncRetire(ctx, retention)) })
		return r.checkCharged(customer, versions, false)
	})
}

// checkCharged checks that a customer has its newest version, and pays for no other.
func (r *run) checkCharged(customer Step, versions []*item, _ bool) *Failure {
	l := r.list(customer.Namespace)
	if !l.has(versions[len(versions)-1].cid(), false, false) {
		r.fail(Unpinned, claimID{}, "%s has lost its newest version, and has: %s", customer.Namespace, describePins(l.pins))
	}
	if l.usage.Bytes != versionBytes {
		return r.failure(Misbilled, claimID{}, "%s uses %+v for one version", customer.Namespace, l.usage)
	}
	return nil
}

// restoreBesideRetired unpins something, lowers max-pins to what the customer is charged for, and restores its trash.
// The retired versions must not take the place of what was unpinned.
func (r *run) restoreBesideRetired(customer Step) {
	r.awaitLeader()
	text, params := []byte(customer.Namespace+" unpinned"), api.NewAddParams()
	params.CidVersion, params.RawLeaves = 1, true
	unpinned := (&item{root: merkledag.NewRawNode(text)}).cid()
	if _, err := r.send(func(ctx context.Context) error {
		body, contentType := form(text)
		return r.rest(customer).Add(ctx, body, contentType, params, func(api.AddedOutput) error { return nil })
	}); err != nil {
		return
	}
	r.insist(func(ctx context.Context) error {
		return absent(ignore(r.admin(customer.Namespace).Unpin(ctx, unpinned)))
	})
	r.insist(func(ctx context.Context) error {
		return ignore(r.admin("").UpdateNamespace(ctx, customer.Namespace, api.NamespaceChange{MaxPins: new(uint64(2))}))
	})
	result := ask(r, func(ctx context.Context) (api.TrashResult, error) {
		return r.admin(customer.Namespace).RestoreTrash(ctx, api.TrashSelection{All: true})
	})
	if !r.list(customer.Namespace).has(unpinned, false, false) {
		r.fail(Refused, claimID{}, "%s cannot restore what it unpinned beside its retired versions: %+v", customer.Namespace, result)
	}
}

// checkTargets checks that a customer keeps its newest versions and no others, and pays only for the current one if
// it has max-bytes. After a fault any earlier one may be gone: a wrong clock changes the order of their expiries, and
// each attempt of a write may make room.
func (r *run) checkTargets(customer Step, versions []*item, afterFault bool) *Failure {
	l := r.list(customer.Namespace)
	for age := range min(len(versions), keptTargets) {
		if (age == 0 || !afterFault) && !l.has(versions[len(versions)-1-age].cid(), false, false) {
			r.fail(Unpinned, claimID{}, "%s has lost the version of %d deploys ago, and has: %s", customer.Namespace, age, describePins(l.pins))
		}
	}
	lasting := slices.DeleteFunc(slices.Clone(l.pins), func(p api.Pin) bool { return !p.ExpireAt.IsZero() })
	if len(l.pins) > keptTargets || len(lasting) != 1 {
		return r.failure(Surplus, claimID{}, "%s has %d versions, of which %d never expire", customer.Namespace, len(l.pins), len(lasting))
	}
	want := api.NamespaceUsage{Pins: uint64(len(l.pins)), Bytes: versionBytes}
	if r.step.Name != "max-bytes" {
		want.Bytes *= want.Pins
	}
	if l.usage != want {
		return r.failure(Misbilled, claimID{}, "%s uses %+v, want %+v", customer.Namespace, l.usage, want)
	}
	return nil
}

// checkServed checks that a gateway serves the root of an item under a name.
func (r *run) checkServed(name string, target *item) *Failure {
	var served []byte
	err := attempt(func(ctx context.Context) (err error) {
		served, err = Gateway(ctx, r.endpoint(), name+"?format=raw")
		return err
	})
	if err != nil || !bytes.Equal(served, target.root.RawData()) {
		return r.failure(Unreadable, claimID{}, "a gateway does not serve %s under its name %s: %v", target.cid(), name, err)
	}
	return nil
}
