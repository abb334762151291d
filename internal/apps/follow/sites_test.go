package follow

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// gateway starts the Sites of another peer. Its result expects the content with a text, or with "" no version.
func (w *world) gateway(config SitesConfig) (serves func(name, text string)) {
	config.CheckNow = func(ctx context.Context, name string) (err error) {
		_, err = w.service.Check(ctx, name)
		return err
	}
	sites := NewSites(w.leader.deps, config)
	var running sync.WaitGroup
	running.Go(func() { _ = sites.Run(w.t.Context()) })
	w.t.Cleanup(running.Wait)
	return func(name, text string) {
		w.t.Helper()
		time.Sleep(time.Second)
		if got, found := sites.Lookup(w.t.Context(), name); found != (text != "") || found && string(got.Path) != pathOf(text) {
			w.t.Fatalf("want %q, got %+v", text, got)
		}
		synctest.Wait()
	}
}

const domain = "/ipns/site.example"

func (w *world) link(path string) {
	w.locked(func() { w.txt["_dnslink.site.example."] = []string{"dnslink=" + path} })
}

func (w *world) pinAsOwner(text string) {
	if _, err := w.Pin(w.t.Context(), api.PinRequest{Cid: content(text)}); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) removePin(text string) {
	w.locked(func() {
		delete(w.revisions, content(text).Cid)
		maps.DeleteFunc(w.claims, func(id api.ClaimID, _ api.Claim) bool { return id.Cid == content(text) })
	})
}

func TestServesTheLastCompleteVersion(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		serves := w.gateway(SitesConfig{})
		serves(domain, "")
		w.locked(func() { w.missing[content("b")] = true })
		w.publish(6, pathOf("b"))
		if f := w.after(nextCheck, w.name, api.FollowFetching, "b", "a"); f.Served != content("a") {
			t.Errorf("served: %s", f.Served)
		}
		serves(w.name, "a")
		w.locked(func() { clear(w.missing) })
		w.after(nextCheck, w.name, api.FollowCurrent, "b")
		serves(w.name, "b")

		w.pinAsOwner("a")
		w.publish(5, pathOf("a")) // a replayed record
		time.Sleep(nextCheck)
		serves(w.name, "b")

		w.locked(func() { w.offered = nil })
		w.resign()
		w.gateway(SitesConfig{})(w.name, "b")
		w.removePin("b")
		serves(w.name, "")
	})
}

// The owner of the site does not follow it, and another user does so once a day.
func TestFollowDoesNotHoldBackTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.link(pathOf("a"))
		w.add(api.FollowSpec{Name: domain, IntervalSeconds: 86400})
		serves := w.gateway(SitesConfig{})
		serves(domain, "a")
		w.pinAsOwner("b")
		w.link(pathOf("b"))
		serves(domain, "a") // requests do not each cause a lookup
		time.Sleep(siteCheckGap)
		serves(domain, "a")
		serves(domain, "b")

		w.pinAsOwner("c")
		w.link(pathOf("c") + "/sub")
		w.removePin("b")
		serves(domain, pathOf("c")+"/sub")
		w.link("invalid")
		w.gateway(SitesConfig{})(domain, pathOf("c")+"/sub")
		if v, _ := NewSites(w.leader.deps, SitesConfig{}).Lookup(t.Context(), domain); !slices.Contains(v.Via, api.Path(pathOf("c")+"/sub")) {
			t.Errorf("denylists would not see the published path: %+v", v)
		}

		w.locked(func() { w.missing[content("c")] = true })
		time.Sleep(siteIdleTime)
		serves(domain, "a")
		if err := w.service.Remove(caller.Self(t.Context()), domain, true); err != nil {
			t.Fatal(err)
		}
		serves(domain, "")
	})
}

func TestMaxSizeDoesNotHoldBackAVersionThatIsPinned(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.add(api.FollowSpec{Name: w.name, Options: api.PinOptions{MaxSize: 1}})
		w.pinAsOwner("b")
		w.publish(6, pathOf("b"))
		if f := w.after(nextCheck, w.name, api.FollowFailing, "b", "a"); f.Served != content("b") {
			t.Errorf("served: %s", f.Served)
		}
	})
}

func TestNewestVersionOfAllNamespacesComesFirst(t *testing.T) {
	follow := func(resolved int64, key string, sequence uint64) *record {
		return &record{Complete: siteVersion{Cid: content("a"), Resolved: time.Unix(resolved, 0), Sequences: map[string]uint64{key: sequence}}}
	}
	for name, pair := range map[string][2]*record{
		"a later lookup":    {follow(2, "k", 1), follow(1, "k", 1)},
		"a replayed record": {follow(1, "k", 2), follow(2, "k", 1)},
		"another key":       {follow(2, "new", 1), follow(1, "old", 9)},
	} {
		if candidatesOf(pair[:])[0].of != pair[0] || candidatesOf([]*record{pair[1], pair[0]})[0].of != pair[0] {
			t.Errorf("%s: the older version comes first", name)
		}
	}
}

// A follow of a domain does not hide the versions of its key that it has missed.
func TestDomainLeadsToTheVersionOfItsKey(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.link(w.name)
		w.add(api.FollowSpec{Name: domain, IntervalSeconds: 86400})
		expect := func(config SitesConfig, want string) {
			t.Helper()
			if got, _ := NewSites(w.leader.deps, config).Lookup(t.Context(), domain); string(got.Path) != want {
				t.Errorf("got %+v, want %s", got, want)
			}
		}
		expect(SitesConfig{}, pathOf("a"))
		expect(SitesConfig{Owned: func(name string) (api.Path, time.Duration, error) {
			if name != w.name {
				return "", 0, api.ErrNotFound
			}
			return api.Path(pathOf("owned")), time.Minute, nil
		}}, w.name)
		w.publish(6, pathOf("b"))
		w.after(nextCheck, w.name, api.FollowCurrent, "b")
		expect(SitesConfig{}, w.name)
	})
}

func TestInternalDomainIsNotServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.link(pathOf("a"))
		w.add(api.FollowSpec{Name: domain})
		resolving := func(texts ...string) SitesConfig {
			return SitesConfig{DNS: func(context.Context, string) ([]string, error) { return texts, nil }}
		}
		w.gateway(resolving())(domain, "")
		w.gateway(resolving("dnslink="+pathOf("public")))(domain, "")
		w.gateway(resolving("dnslink="+pathOf("a")))(domain, "a")
		w.gateway(resolving())(domain, "a")
	})
}

func TestOnlyTheOperatorHoldsBackAFetchingGateway(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.publish(6, pathOf("outside"))
		w.gateway(SitesConfig{Fetch: true})(w.name, "a")

		w.link(pathOf("a"))
		w.followDaily("bob", domain)
		w.link(pathOf("outside"))
		w.gateway(SitesConfig{Fetch: true})(domain, "")
	})
}
