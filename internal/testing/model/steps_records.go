package model

import (
	"context"
	"fmt"

	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// uploaders are the names under which the step "two records" uploads one file, in that order.
var uploaders = []string{"ann", "ben"}

func twoRecordsKind() kind {
	return kind{name: "two records", feature: apis, weight: 1, perform: (*run).twoRecords,
		draw: func(g generator, s *Step) {
			clusterWide(g, s)
			s.Count, s.For = g.rng.IntN(len(uploaders)), oneOf(g.rng, 0, longTrash)
		},
		possible: func(r *run, _ Step) bool { return r.variant == nil }} // it changes nothing that a property compares
}

// twoRecords uploads one file under two names, changes one option of the record s.Count, and removes the other. That
// record must keep its metadata, its date and its content. The customer exists only during the step.
func (r *run) twoRecords(s Step) {
	r.awaitLeader()
	customer := Step{Namespace: fmt.Sprint("app", r.taken(s.Kind)), By: program}
	r.addNamespace(customer.Namespace, api.NamespaceChange{TrashSeconds: new(uint64(s.For.Seconds()))})
	r.tokens[customer.Namespace] = map[actor]api.Token{}
	r.createToken(customer.Namespace, customer.By)
	r.awaitLeader() // every peer then knows the token
	text := []byte(customer.Namespace + " photo")
	if file := (&item{root: merkledag.NewRawNode(text), file: text}); r.uploadAs(customer, file, uploaders[0]) && r.uploadAs(customer, file, uploaders[1]) {
		r.removeOneRecord(customer, file, uploaders[s.Count], uploaders[1-s.Count])
	}
	r.removeNamespace(customer.Namespace)
}

// uploadAs reports whether the first attempt was acknowledged. Another could still take effect later.
func (r *run) uploadAs(customer Step, file *item, name string) bool {
	params := api.NewAddParams()
	params.CidVersion, params.RawLeaves, params.Name, params.Metadata = 1, true, name, map[string]string{"owner": name}
	unsure, err := r.send(func(ctx context.Context) error {
		body, contentType := form(file.file)
		return r.rest(customer).Add(ctx, body, contentType, params, func(api.AddedOutput) error { return nil })
	})
	return err == nil && !unsure
}

func (r *run) removeOneRecord(customer Step, file *item, kept, removed string) {
	named := func(name string) []api.Pin {
		return ask(r, func(ctx context.Context) ([]api.Pin, error) {
			return collect(r.reader(customer.Namespace).Allocations(ctx, api.PinFilter{Name: name}))
		})
	}
	before := named(kept)
	if len(before) != 1 || len(named(removed)) != 1 {
		r.fail(Unpinned, claimID{}, "two uploads of %s under different names are not two records", file.cid())
	}
	if r.step.Fault != "" {
		r.strike(r.step)
	}
	if _, err := r.send(func(ctx context.Context) error {
		return ignore(r.rest(customer).Pin(ctx, file.cid(), api.PinOptions{Name: kept, Priority: api.PriorityLow}))
	}); err != nil {
		return // too few peers may be left
	}
	r.insist(func(ctx context.Context) error {
		return absent(ignore(r.admin(customer.Namespace).UnpinPath(ctx, file.cid().String(), client.UnpinOptions{Name: removed})))
	})
	r.heal()
	if after := named(kept); len(after) != 1 || after[0].Metadata["owner"] != kept || after[0].Priority != api.PriorityLow ||
		!after[0].Timestamp.Equal(before[0].Timestamp) {
		r.fail(Unpinned, claimID{}, "the record %+v became %+v when its priority was lowered and another was removed", before, after)
	}
	if left := named(removed); len(left) > 0 {
		r.fail(Surplus, claimID{}, "the removed record %q is listed: %+v", removed, left)
	}
	r.await(func() *Failure { return r.checkServed("/ipfs/"+file.cid().String(), file) })
	r.result.Reached[stepPrefix+r.step.Kind]++
}
