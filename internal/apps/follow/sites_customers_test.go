package follow

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
	"github.com/holdfast-ipfs/holdfast/state"
)

func (w *world) as(namespace string) context.Context {
	return api.WithCaller(w.t.Context(), api.Caller{Namespace: namespace})
}

// followDaily has a customer follow a name with the longest interval.
func (w *world) followDaily(namespace, name string) {
	w.t.Helper()
	_ = w.log.Apply(state.PutNamespaceCommand{Name: namespace, Mode: state.PutCreate, At: time.Now()}.Encode()) // it may exist
	if _, err := w.service.Add(w.as(namespace), api.FollowSpec{Name: name, IntervalSeconds: 86400}); err != nil {
		w.t.Fatal(err)
	}
}

// followedDomain runs test with a domain that points to "a", and that the customer bob follows.
func followedDomain(t *testing.T, test func(t *testing.T, w *world, serves func(name, text string))) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.link(pathOf("a"))
		w.followDaily("bob", domain)
		serves := w.gateway(SitesConfig{})
		serves(domain, "a")
		time.Sleep(siteIdleTime)
		test(t, w, serves)
	})
}

// servesEverywhere expects a version from a peer that has checked nothing, after a change of the leader.
func (w *world) servesEverywhere(name, text string) {
	w.t.Helper()
	w.elect()
	if got, found := NewSites(w.leader.deps, SitesConfig{}).Lookup(w.t.Context(), name); found != (text != "") || found && string(got.Path) != pathOf(text) {
		w.t.Fatalf("want %q on another peer, got %+v", text, got)
	}
}

// staysMoved expects no peer to serve "a" for the domain. They may try "b", which a follow is fetching.
func (w *world) staysMoved() {
	w.t.Helper()
	w.elect()
	if got, _ := NewSites(w.leader.deps, SitesConfig{}).Lookup(w.t.Context(), domain); string(got.Path) == pathOf("a") {
		w.t.Fatal("the domain has gone back")
	}
}

// moveAndPurge has the owner move the domain to "b", which is served, and then delete that.
func (w *world) moveAndPurge(serves func(name, text string), between string) {
	w.t.Helper()
	w.pinAsOwner("b")
	w.link(pathOf("b"))
	serves(domain, between)
	w.removePin("b")
	w.locked(func() { w.missing[content("b")] = true })
}

func TestCustomerDoesNotTakeADomainBack(t *testing.T) {
	followedDomain(t, func(t *testing.T, w *world, serves func(name, text string)) {
		w.followDaily("carol", domain)
		time.Sleep(time.Second)
		w.moveAndPurge(serves, "b")
		serves(domain, "")
		for _, namespace := range []string{"bob", "carol"} {
			if err := w.service.Remove(w.as(namespace), domain, true); err != nil {
				t.Fatal(err)
			}
			w.staysMoved()
		}
		w.followDaily("bob", domain) // it adopts the version that was kept
		w.staysMoved()

		w.link(pathOf("a"))
		w.servesEverywhere(domain, "a")
	})
}

func TestRestoreDoesNotTakeADomainBack(t *testing.T) {
	followedDomain(t, func(t *testing.T, w *world, serves func(name, text string)) {
		saved, _ := w.log.Pinset.Record(state.RecordKey{Kind: Kind.Name, Namespace: "bob", Name: domain})
		w.moveAndPurge(serves, "b")
		for range 2 { // before and after the follow's own check
			if _, err := w.log.Table().Restore(t.Context(), saved, records.Restorers{Kind}); err != nil {
				t.Fatal(err)
			}
			w.staysMoved()
		}
	})
}

func TestSuspendedFollowServesAndRepublishesNothing(t *testing.T) {
	followedDomain(t, func(t *testing.T, w *world, serves func(name, text string)) {
		w.publish(5, pathOf("c"))
		w.followDaily("bob", w.name)
		time.Sleep(siteIdleTime)
		w.locked(func() { w.suspension.Reason, w.put = "unpaid", nil })
		serves(w.name, "")
		w.moveAndPurge(serves, "")
		time.Sleep(2 * republishInterval)
		w.expectPuts(false)
		w.locked(func() { w.suspension.Reason = "" })
		serves(domain, "")
		serves(w.name, "c")
		time.Sleep(maxRetry)
		w.expectPuts(true)
	})
}

func (w *world) expectPuts(want bool) {
	w.t.Helper()
	w.locked(func() {
		if len(w.put) > 0 != want {
			w.t.Errorf("%d records were republished", len(w.put))
		}
	})
}

func TestCustomerDoesNotKeepARemovedDNSLink(t *testing.T) {
	for _, leader := range []bool{true, false} {
		followedDomain(t, func(t *testing.T, w *world, serves func(name, text string)) {
			w.locked(func() { clear(w.txt) })
			if !leader {
				w.locked(func() { w.failEvery = 1 })
			}
			serves(domain, "")
			w.locked(func() { w.dnsDown, w.failEvery = true, 0 })
			time.Sleep(siteIdleTime)
			serves(domain, "")
			if leader {
				w.servesEverywhere(domain, "")
			}
			w.locked(func() { w.dnsDown = false })
			w.link(pathOf("a"))
			time.Sleep(siteIdleTime)
			serves(domain, "") // the gateway resolves it, and does not wait for the check
			serves(domain, "a")
		})
	}
}

func TestCustomersSiteOutlastsAnOutageOfDNS(t *testing.T) {
	followedDomain(t, func(t *testing.T, w *world, serves func(name, text string)) {
		for range 2 { // each outage has its own time
			w.locked(func() { w.dnsDown = false })
			w.elect()
			w.locked(func() { w.dnsDown = true })
			time.Sleep(siteIdleTime)
			serves(domain, "a")
			time.Sleep(23 * time.Hour)
			w.servesEverywhere(domain, "a")
		}
		time.Sleep(time.Hour)
		w.servesEverywhere(domain, "")
	})
}

func TestCustomersSiteStaysUpDuringAnUpdate(t *testing.T) {
	followedDomain(t, func(t *testing.T, w *world, serves func(name, text string)) {
		w.locked(func() { w.missing[content("b")], w.missing[content("c")] = true, true })
		w.link(pathOf("b"))
		serves(domain, "a")
		for range 60 { // the follow does not wait for its interval
			time.Sleep(time.Minute)
			w.locked(func() { w.fetched++ })
			serves(domain, "a")
		}
		w.servesEverywhere(domain, "a")
		time.Sleep(16 * time.Minute) // without progress
		serves(domain, "")
		w.link(pathOf("c"))
		w.servesEverywhere(domain, "")
		w.locked(func() { clear(w.missing) })
		time.Sleep(time.Minute)
		serves(domain, "c")
	})
}

func TestCustomersVersionEndsWithTheLastRecordOfItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.publish(5, pathOf("a"))
		w.followDaily("bob", w.name)
		serves := w.gateway(SitesConfig{})
		w.locked(func() { w.offered = nil })
		time.Sleep(47 * time.Hour)
		serves(w.name, "a")
		time.Sleep(time.Hour)
		w.servesEverywhere(w.name, "")

		w.publish(5, pathOf("a"))
		w.servesEverywhere(w.name, "a")
		last, _ := ipnsrecord.Sign(w.key, api.Path(pathOf("a")), 6, time.Now().Add(5*time.Minute), time.Minute)
		time.Sleep(siteIdleTime)
		w.locked(func() { w.offered = last })
		serves(w.name, "a")
		w.locked(func() { w.offered, w.put = nil, nil })
		time.Sleep(2 * republishInterval)
		w.expectPuts(false) // the earlier record is still valid
		w.servesEverywhere(w.name, "")
	})
}

// The cluster serves and republishes an owned name itself, for as long as its owner wants that.
func TestCustomerDoesNotStandInForAnOwnedName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.locked(func() { w.owned = true })
		w.publish(5, pathOf("a"))
		w.link(w.name)
		w.followDaily("bob", w.name)
		w.followDaily("bob", domain)
		w.locked(func() { w.owned = false }) // as when its namespace is removed
		time.Sleep(25 * time.Hour)
		w.servesEverywhere(w.name, "")
		if got, _ := NewSites(w.leader.deps, SitesConfig{}).Lookup(t.Context(), domain); string(got.Path) != w.name {
			t.Errorf("the domain leads to %+v", got)
		}
		w.expectPuts(false)
	})
}
