package model

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// defaultCode is the one that namespaces get.
const defaultCode api.Erasure = "2+1"

// tenantKinds are the operator's steps on customers and their content.
func tenantKinds() []kind {
	onNamespace := func(_ generator, s *Step) { s.Item, s.By = "", operator }
	onItem := func(_ generator, s *Step) { s.Namespace, s.By = "", operator }
	isCustomer := func(_ *run, s Step) bool { return s.Namespace != api.DefaultNamespace }
	isDenied := func(r *run, s Step) bool { return r.denied[s.Item] }
	return []kind{
		{name: "remove namespace", feature: tenants, weight: 1, routes: []string{"DELETE /namespaces/{name}", "POST /namespaces/{name}"},
			draw: onNamespace, possible: isCustomer, perform: (*run).recreateNamespace},
		{name: "default code", feature: tenants, weight: 2, draw: onNamespace, perform: (*run).setDefaultCode},
		{name: "forbid codes", feature: tenants, weight: 2, possible: isCustomer, perform: (*run).forbidCodes},
		{name: "suspend", feature: tenants, weight: 1, routes: []string{"POST /namespaces/{name}/suspend", "POST /namespaces/{name}/resume"},
			possible: isCustomer, perform: (*run).suspend},
		{name: "replace token", feature: tenants, weight: 1, routes: []string{"DELETE /tokens/{id}", "POST /tokens"},
			possible: isCustomer, perform: (*run).replaceToken},
		{name: "download link", feature: tenants, weight: 2, routes: []string{"POST /download-links", "DELETE /download-links/{id}"},
			possible: func(r *run, s Step) bool {
				c := r.claims[s.id()]
				return r.isReadable(s.id()) && !c.direct && c.until.IsZero()
			},
			perform: (*run).download},
		{name: "deny", feature: denials, weight: 3, routes: []string{"POST /denylist/{cid}"}, draw: onItem, perform: (*run).deny},
		{name: "allow", feature: denials, weight: 4, routes: []string{"DELETE /denylist/{cid}"}, draw: onItem, possible: isDenied, perform: (*run).allow},
		{name: "take down", feature: denials, weight: 3, routes: []string{"DELETE /claims/{cid}"}, draw: onItem, possible: isDenied, perform: (*run).takeDown},
		{name: "take down a shard", feature: denials, weight: 2, draw: clusterWide, perform: (*run).takeDownShard,
			possible: func(r *run, _ Step) bool {
				return r.exists(func(_ claimID, c claim) bool { return c.forms.width() > 0 })
			}},
	}
}

// setUp creates the namespaces.
func (r *run) setUp() {
	for _, namespace := range r.Namespaces {
		r.createNamespace(namespace)
	}
	if r.has(follows) {
		r.createNamespace(feedNamespace)
	}
}

// addNamespace creates a namespace unless it exists.
func (r *run) addNamespace(name string, settings api.NamespaceChange) {
	r.insist(func(ctx context.Context) error {
		if _, err := r.admin("").CreateNamespace(ctx, name, settings); api.CodeOf(err) != api.CodeConflict {
			return err
		}
		return nil
	})
}

func (r *run) createNamespace(name string) {
	if name != api.DefaultNamespace {
		r.addNamespace(name, api.NamespaceChange{})
		r.tokens[name] = map[actor]api.Token{}
		for _, by := range []actor{owner, program, uploader} {
			r.createToken(name, by)
		}
	}
	if r.has(trash) {
		r.setTrash(Step{Namespace: name, For: longTrash})
	}
}

func (r *run) createToken(namespace string, by actor) {
	r.tokens[namespace][by] = ask(r, func(ctx context.Context) (api.Token, error) {
		return r.admin("").CreateToken(ctx, api.Token{Name: string(by), Namespace: namespace, Scopes: by.scopes()})
	})
}

// absent makes a removal succeed if an earlier attempt did.
func absent(err error) error {
	if errors.Is(err, api.ErrNotFound) {
		return nil
	}
	return err
}

func (r *run) removeNamespace(name string) {
	r.insist(func(ctx context.Context) error { return absent(r.admin("").RemoveNamespace(ctx, name, true)) })
	for _, id := range r.ids(func(id claimID, _ claim) bool { return id.namespace == name }) {
		r.drop(id)
	}
	maps.DeleteFunc(r.sites.names, func(id claimID, _ string) bool { return id.namespace == name })
	delete(r.sites.followers, name)
	delete(r.trash, name)
}

func (r *run) recreateNamespace(s Step) {
	r.removeNamespace(s.Namespace)
	r.createNamespace(s.Namespace)
	for _, states := range []map[string]savedState{r.saved.exports, r.saved.snapshots} {
		for name, state := range states {
			state.foreign = true
			states[name] = state
		}
	}
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) setDefaultCode(s Step) {
	r.write(func(ctx context.Context) error {
		change := api.NamespaceChange{Erasure: new(defaultCode), ErasureMinSize: new(uint64(2 * r.ChunkBytes))}
		return ignore(r.admin("").UpdateNamespace(ctx, s.Namespace, change))
	}, func() {
		r.coded[s.Namespace] = true
		r.allowForms(func(id claimID, _ claim) bool { return id.namespace == s.Namespace }, formNamed(string(defaultCode)))
	})
}

// forbidCodes checks that a customer gets no code that the operator has excluded. Its pins must keep theirs.
func (r *run) forbidCodes(s Step) {
	allow := func(codes string) {
		r.insist(func(ctx context.Context) error {
			return ignore(r.admin("").UpdateNamespace(ctx, s.Namespace, api.NamespaceChange{ErasureAllowed: &codes}))
		})
		r.awaitLeader()
	}
	allow(api.NoErasure)
	s.By = program
	if _, err := r.send(func(ctx context.Context) error {
		return ignore(r.rest(s).Pin(ctx, r.pool[s.Item].cid(), api.PinOptions{Erasure: "2+2"}))
	}); err == nil {
		r.fail(Permitted, s.id(), "%s was pinned with a code that is not allowed", s.id())
	}
	time.Sleep(3 * time.Second) // the leader reviews forms every second
	allow(api.AnyErasure)
	r.result.Reached[stepPrefix+s.Kind]++
}

// expectRefusal checks that a token can no longer unpin. Every peer must know that within seconds.
func (r *run) expectRefusal(s Step, why string) {
	r.heal()
	time.Sleep(3 * time.Second)
	s.By = program
	if attempt(func(ctx context.Context) error { return ignore(r.rest(s).Unpin(ctx, r.pool[s.Item].cid())) }) == nil {
		r.fail(Permitted, s.id(), "a token has unpinned %s although %s", s.id(), why)
	}
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) suspend(s Step) {
	r.insist(func(ctx context.Context) error {
		return ignore(r.admin("").SuspendNamespace(ctx, s.Namespace, "unpaid"))
	})
	r.expectRefusal(s, "its namespace is suspended")
	r.insist(func(ctx context.Context) error { return ignore(r.admin("").ResumeNamespace(ctx, s.Namespace)) })
	time.Sleep(time.Second)
}

func (r *run) replaceToken(s Step) {
	r.insist(func(ctx context.Context) error {
		return absent(r.admin("").RevokeToken(ctx, r.tokens[s.Namespace][program].ID))
	})
	r.expectRefusal(s, "it is revoked")
	r.createToken(s.Namespace, program)
}

func (r *run) download(s Step) {
	link := ask(r, func(ctx context.Context) (api.DownloadLink, error) {
		return r.rest(s).CreateDownloadLink(ctx, string(r.path(s.Item)), api.DownloadLinkOptions{Format: "car"})
	})
	r.awaitRead(s.id(), "a download link", func(ctx context.Context) error {
		e := r.endpoint()
		return r.verify(s.id())(exchange(e.Transport, must(http.NewRequestWithContext(ctx, http.MethodGet, e.REST+link.Path, nil))))
	})
	r.insist(func(ctx context.Context) error { return absent(r.rest(s).RevokeDownloadLink(ctx, link.ID)) })
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) deny(s Step) {
	r.insist(func(ctx context.Context) error {
		return ignore(r.admin("").Deny(ctx, r.pool[s.Item].cid(), "reported"))
	})
	r.markDenied(s.Item)
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) allow(s Step) {
	r.insist(func(ctx context.Context) error { return absent(r.admin("").RemoveDenyRule(ctx, r.pool[s.Item].cid())) })
	delete(r.denied, s.Item)
	r.result.Reached[stepPrefix+r.step.Kind]++
}

func (r *run) takeDown(s Step) {
	r.insist(func(ctx context.Context) error { return ignore(r.admin("").RemoveClaims(ctx, r.pool[s.Item].cid())) })
	for _, id := range r.ids(func(id claimID, _ claim) bool { return id.item == s.Item && !id.is(byFiles) }) {
		if c := r.claims[id]; r.mayReturn(id) {
			c.doubt, c.source = true, nowhere
			c.takeForms(c.forms|whole, true)
			r.claims[id] = c
		} else {
			delete(r.claims, id)
		}
	}
	r.result.Reached[stepPrefix+s.Kind]++
}

// mayReturn reports whether a name or a follow pins the item again by itself.
func (r *run) mayReturn(id claimID) bool {
	target, exists := r.sites.names[claimID{namespace: id.namespace, key: id.key}]
	return exists && (target == id.item || target == "") || id.is(byFollow) && id.item == r.sites.feed.target
}

// takeDownShard gives the CID of a shard, which a degraded status shows, to a command for pins. It must end,
// and remove nothing.
func (r *run) takeDownShard(s Step) {
	shards := ask(r, func(ctx context.Context) ([]api.Pin, error) {
		return collect(r.admin("").Allocations(ctx, api.PinFilter{Types: []api.PinType{api.TypeShard}}))
	})
	if shards = slices.DeleteFunc(shards, func(p api.Pin) bool { return p.ShardOf == "" }); len(shards) == 0 {
		return
	}
	shard := oneOf(r.rng, shards...).Cid
	if _, err := r.send(func(ctx context.Context) error { return ignore(r.admin("").Deny(ctx, shard, "reported")) }); err == nil {
		r.awaitLeader()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if _, _ = r.admin("").RemoveClaims(ctx, shard); ctx.Err() != nil {
			r.fail(Unavailable, claimID{}, "the takedown of the shard %s does not end", shard)
		}
	}
	r.insist(func(ctx context.Context) error { return absent(r.admin("").RemoveDenyRule(ctx, shard)) })
	r.result.Reached[stepPrefix+s.Kind]++
}
