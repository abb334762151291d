package model

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// feedNamespace owns the one name that the others follow. A node outside the cluster has its target.
const feedNamespace = "publisher"

func followKinds() []kind {
	isFollowing := func(r *run, s Step) bool { return r.sites.followers[s.Namespace] }
	return []kind{
		{name: "feed", feature: follows, weight: 6, routes: []string{"POST /follows/ipns/{follow}/check"}, perform: (*run).publishFeed,
			possible: func(r *run, s Step) bool { return s.Item != r.sites.feed.target }},
		{name: "follow", feature: follows, weight: 6, routes: []string{"POST /follows/ipns/{follow}"}, perform: (*run).follow,
			possible: func(r *run, s Step) bool { return r.sites.feed.target != "" && !isFollowing(r, s) }},
		{name: "unfollow", feature: follows, weight: 4, routes: []string{"DELETE /follows/ipns/{follow}"}, possible: isFollowing, perform: (*run).unfollow,
			draw: func(g generator, s *Step) { s.Protect = g.chance(60) }}, // --keep-pins
		{name: "withdraw site", feature: follows, weight: 1, perform: (*run).withdrawSite, draw: func(g generator, s *Step) {
			clusterWide(g, s)
			s.Force = g.chance(50) // with the namespace
		}, possible: func(r *run, _ Step) bool { return r.ClockOffset == 0 }}, // boxo checks a record's validity against time.Now
	}
}

func (r *run) publishFeed(s Step) {
	publisher := Step{Namespace: feedNamespace, Name: "feed"}
	r.sites.feed.name, r.sites.feed.target = r.createName(publisher).Name, s.Item
	r.offer()
	r.insist(func(ctx context.Context) error {
		target := api.NameTarget{Path: r.path(s.Item), NoPin: true, TTL: time.Second}
		return ignore(r.rest(publisher).PublishOwnedName(ctx, api.NamePublish{Label: publisher.Name, NameTarget: target}))
	})
	for _, namespace := range r.Namespaces {
		if r.sites.followers[namespace] {
			r.awaitVersion(namespace)
		}
	}
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) follow(s Step) {
	spec := api.FollowSpec{Name: r.sites.feed.name, Options: api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, Origins: r.offer()}}
	r.insist(func(ctx context.Context) error { return ignore(r.rest(s).AddFollow(ctx, spec)) })
	r.sites.followers[s.Namespace] = true
	r.adoptKept(s.Namespace, r.Items...)
	r.awaitVersion(s.Namespace)
	r.result.Reached[stepPrefix+s.Kind]++
}

func followed(namespace string) func(claimID, claim) bool {
	return func(id claimID, _ claim) bool { return id.namespace == namespace && id.is(byFollow) }
}

// adoptKept makes the versions that an earlier follow of the name has left those of the present one.
func (m *promises) adoptKept(namespace string, items ...string) {
	for _, item := range items {
		id := claimID{namespace: namespace, item: item, key: byKeeping}
		if c, exists := m.claims[id]; exists {
			delete(m.claims, id)
			id.key = byFollow
			m.claims[id] = c
		}
	}
}

// mayFollow records that a follow may pin the target of the feed at any time, and drop its other versions.
func (r *run) mayFollow(namespace string) claimID {
	id := claimID{namespace: namespace, item: r.sites.feed.target, key: byFollow}
	r.update(func(other claimID, c claim) bool { return followed(namespace)(other, c) && other != id }, func(c *claim) { c.doubt, c.successor = true, id })
	if _, exists := r.claims[id]; !exists && id.item != "" {
		r.put(id, claim{copies: 2, survives: 1, doubt: true, source: outside})
	}
	return id
}

// awaitVersion has a follow check its name, and waits until it has the target.
func (r *run) awaitVersion(namespace string) {
	r.adoptKept(namespace, r.sites.feed.target)
	id := r.mayFollow(namespace)
	if r.denied[id.item] || r.isLost(id.item) {
		return
	}
	began := time.Now()
	r.await(func() *Failure {
		if time.Since(began) > 10*time.Second {
			r.heal()
		}
		var follow api.Follow
		err := attempt(func(ctx context.Context) (err error) {
			if follow, err = r.reader(namespace).Follow(ctx, r.sites.feed.name); err == nil && follow.Target != r.pool[id.item].cid() {
				follow, err = r.admin(namespace).CheckFollow(ctx, r.sites.feed.name)
			}
			return err
		})
		if err != nil || follow.State != api.FollowCurrent || follow.Target != r.pool[id.item].cid() {
			return r.failure(Unavailable, id, "the follow does not get %s: %v %+v", id, err, follow)
		}
		return nil
	})
	r.promises.write(request{claimID: id, want: claim{copies: 2, survives: 1}, mayUnpin: true, offered: true, peers: len(r.live)}, r.now())
	r.offered[id.item] = true
}

func (r *run) unfollow(s Step) {
	r.insist(func(ctx context.Context) error {
		if err := r.rest(s).RemoveFollow(ctx, r.sites.feed.name, s.Protect); !errors.Is(err, api.ErrNotFound) {
			return err
		}
		return nil
	})
	r.await(func() *Failure {
		if err := attempt(func(ctx context.Context) error { return ignore(r.reader(s.Namespace).Follow(ctx, r.sites.feed.name)) }); !errors.Is(err, api.ErrNotFound) {
			r.heal()
			return r.failure(Surplus, claimID{namespace: s.Namespace}, "a removed follow stays: %v", err)
		}
		return nil
	})
	r.adoptKept(s.Namespace, r.Items...)
	r.mayFollow(s.Namespace)
	delete(r.sites.followers, s.Namespace)
	for _, id := range r.ids(followed(s.Namespace)) {
		c := r.claims[id]
		if delete(r.claims, id); s.Protect {
			id.key, c.successor = byKeeping, claimID{}
			r.put(id, c)
		}
	}
	r.result.Reached[stepPrefix+s.Kind]++
}

// withdrawSite has one customer remove a name that another follows. No gateway may serve it once its record has
// expired. Both customers exist only during the step, and the content is in its CID.
func (r *run) withdrawSite(s Step) {
	author, reader := Step{Namespace: "author", Name: "site"}, Step{Namespace: "reader"}
	r.createNamespace(author.Namespace)
	r.createNamespace(reader.Namespace)
	name, one := r.createName(author).Name, api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1}
	page := cid.NewCidV1(cid.Raw, must(multihash.Sum(fmt.Append(nil, "page ", s.Seed), multihash.IDENTITY, -1)))
	r.insist(func(ctx context.Context) error {
		target := api.NameTarget{Path: api.Path("/ipfs/" + page.String()), NoPin: true, TTL: time.Second, Lifetime: 10 * time.Second}
		return ignore(r.rest(author).PublishOwnedName(ctx, api.NamePublish{Label: author.Name, NameTarget: target}))
	})
	r.insist(func(ctx context.Context) error {
		return ignore(r.rest(reader).AddFollow(ctx, api.FollowSpec{Name: name, Options: one}))
	})
	r.heal()
	r.await(func() *Failure {
		follow := ask(r, func(ctx context.Context) (api.Follow, error) { return r.reader(reader.Namespace).Follow(ctx, name) })
		if follow.State != api.FollowCurrent {
			return r.failure(Unavailable, claimID{namespace: reader.Namespace}, "the follow does not get its page: %+v", follow)
		}
		return nil
	})
	if s.Force {
		r.removeNamespace(author.Namespace)
	} else {
		r.insist(func(ctx context.Context) error { return absent(r.rest(author).RemoveOwnedName(ctx, author.Name)) })
	}
	r.await(func() *Failure { return r.checkNotServed(name) })
	r.removeNamespace(author.Namespace)
	r.removeNamespace(reader.Namespace)
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) checkNotServed(name string) *Failure {
	for _, p := range r.live {
		if attempt(func(ctx context.Context) error { return ignore(Gateway(ctx, r.driver.Endpoint(p), name+"?format=raw")) }) == nil {
			return r.failure(Surplus, claimID{}, "peer%d serves %s, which its owner has removed", p.Number, name)
		}
	}
	return nil
}
