package follow

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// nextCheck is a time within which a follow with the default interval is checked.
const nextCheck = api.DefaultFollowInterval + time.Second

// following runs test with a follow whose first version, "a", has the sequence 5.
func following(t *testing.T, keep int, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.publish(5, pathOf("a"))
		w.add(api.FollowSpec{Name: w.name, Keep: keep})
		w.after(0, w.name, api.FollowCurrent, "a")
		test(t, w)
	})
}

func TestKeepsTheNewestVersions(t *testing.T) {
	following(t, 2, func(_ *testing.T, w *world) {
		for i, want := range [][]string{{"b", "a"}, {"c", "b"}, {"b", "c"}, {"d", "b"}} {
			w.publish(uint64(6+i), pathOf(want[0]))
			w.after(nextCheck, w.name, api.FollowCurrent, want...)
		}
		w.add(api.FollowSpec{Name: w.name, Keep: 1})
		w.after(0, w.name, api.FollowCurrent, "d")
	})
}

func TestNeverGoesBack(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.publish(4, pathOf("older"))
		w.after(nextCheck, w.name, api.FollowFailing, "a")
		time.Sleep(49 * time.Hour) // the stored record expires
		w.publish(4, pathOf("older"))
		w.elect()
		w.add(api.FollowSpec{Name: w.name, Keep: 3})
		if f := w.after(nextCheck, w.name, api.FollowFailing, "a"); !strings.Contains(f.LastError, "sequence 4") {
			t.Error(f.LastError)
		}
	})
}

func TestRecordsOfOneSequenceAreOrderedByExpiry(t *testing.T) {
	following(t, 1, func(_ *testing.T, w *world) {
		time.Sleep(time.Second)
		earlier := w.publish(5, pathOf("earlier"))
		time.Sleep(time.Second)
		w.publish(5, pathOf("later"))
		w.after(nextCheck, w.name, api.FollowCurrent, "later")
		w.locked(func() { w.offered = earlier })
		w.after(nextCheck, w.name, api.FollowCurrent, "later")
	})
}

func TestIgnoresAForgedRecord(t *testing.T) {
	following(t, 1, func(_ *testing.T, w *world) {
		forged := bytes.ReplaceAll(w.publish(6, pathOf("b")), []byte(pathOf("b")), []byte(pathOf("c")))
		w.locked(func() { w.offered = forged })
		w.after(nextCheck, w.name, api.FollowFailing, "a")
	})
}

func TestKeepsTheOldVersionUntilANewOneIsComplete(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.locked(func() { w.missing[content("b")], w.missing[content("c")] = true, true })
		w.publish(6, pathOf("b"))
		w.after(nextCheck, w.name, api.FollowFetching, "b", "a")
		if f := w.after(stallTime+nextCheck, w.name, api.FollowFailing, "b", "a"); !strings.Contains(f.LastError, "stuck") {
			t.Error(f.LastError)
		}
		w.publish(7, pathOf("c"))
		w.after(nextCheck, w.name, api.FollowFetching, "c", "a")
		w.elect()
		w.locked(func() { clear(w.missing) })
		w.after(maxPoll, w.name, api.FollowCurrent, "c")
	})
}

func TestDoesNotTradeTwoCopiesForOne(t *testing.T) {
	following(t, 1, func(_ *testing.T, w *world) {
		w.locked(func() { w.lagging = content("b") })
		w.publish(6, pathOf("b"))
		w.after(2*nextCheck, w.name, api.FollowCurrent, "b", "a")
		w.elect()
		w.locked(func() { w.lagging = api.Cid{} })
		w.after(time.Minute, w.name, api.FollowCurrent, "b")
	})
}

func TestVersionsDoNotAccumulateAtAHeldVersion(t *testing.T) {
	following(t, 1, func(_ *testing.T, w *world) {
		w.locked(func() { w.slow = true })
		for i, text := range []string{"b", "c", "d"} {
			w.publish(uint64(6+i), pathOf(text))
			w.after(nextCheck, w.name, api.FollowCurrent, text, "a")
		}
	})
}

func TestIntermediateVersionStaysWhileAHolderChecksItAtAHeldVersion(t *testing.T) {
	following(t, 1, func(_ *testing.T, w *world) {
		w.locked(func() { w.checking = true })
		w.publish(6, pathOf("b"))
		w.after(nextCheck, w.name, api.FollowCurrent, "b", "a")
		w.publish(7, pathOf("c"))
		w.after(nextCheck, w.name, api.FollowCurrent, "c", "b", "a")
		w.locked(func() { w.checking, w.lagging = false, content("c") })
		w.after(time.Minute, w.name, api.FollowCurrent, "c", "b")
	})
}

// The leader skips only versions that an older one waits for.
func TestVersionsThatRetireTogetherFormAChain(t *testing.T) {
	following(t, 3, func(t *testing.T, w *world) {
		w.locked(func() { w.leaderReplaces = true })
		for i, text := range []string{"b", "c"} {
			w.publish(uint64(6+i), pathOf(text))
			time.Sleep(nextCheck)
		}
		w.add(api.FollowSpec{Name: w.name, Keep: 1})
		for old, next := range map[string]string{"a": "b", "b": "c"} {
			if claims, _ := w.ClaimsOf("", content(old).Cid); claims[0].ReplacedBy.Cid != content(next) {
				t.Errorf("%s does not wait for %s", old, next)
			}
		}
	})
}

func TestRemovesTheOldVersionBeforeTheNextCheck(t *testing.T) {
	following(t, 1, func(_ *testing.T, w *world) {
		w.locked(func() { w.lagging = content("b") })
		w.publish(6, pathOf("b"))
		w.after(nextCheck+10*time.Second, w.name, api.FollowCurrent, "b", "a")
		w.locked(func() { w.lagging = api.Cid{} })
		w.after(35*time.Second, w.name, api.FollowCurrent, "b")
	})
}

func TestChoosesTheVersionThatTheLeaderRemoves(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.locked(func() { w.leaderReplaces = true })
		retiring := func() []api.Claim { return w.claimsWhere(func(c api.Claim) bool { return c.Fallback }) }
		for i, texts := range [][]string{{"b", "a"}, {"a", "b"}} {
			w.publish(uint64(6+i), pathOf(texts[0]))
			w.after(2*nextCheck, w.name, api.FollowCurrent, texts...)
			if got := retiring(); len(got) != 1 || got[0].ID.Cid != content(texts[1]) || got[0].ReplacedBy.Cid != content(texts[0]) {
				t.Errorf("with %q, these retire: %+v", texts, got)
			}
		}
		w.add(api.FollowSpec{Name: w.name, Keep: 2})
		if w.after(0, w.name, api.FollowCurrent, "a", "b"); len(retiring()) > 0 {
			t.Error("a version retires although both are to be kept")
		}
	})
}

func TestWritesNothingWhileNothingChanges(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		var before int
		w.locked(func() { before = w.writes })
		w.elect()
		if f := w.after(24*time.Hour, w.name, api.FollowCurrent, "a"); time.Since(f.LastCheck) > nextCheck {
			t.Errorf("the last check was at %s", f.LastCheck)
		}
		w.locked(func() {
			if w.writes != before {
				t.Errorf("%d writes", w.writes-before)
			}
		})
	})
}

func TestPublisherIsLost(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		var record []byte
		var before int
		w.locked(func() { record, w.offered, w.put, before = w.offered, nil, nil, w.writes })
		if w.after(alertAfter/2, w.name, api.FollowFailing, "a"); len(w.leader.Conditions()) > 0 {
			t.Error("the alert is early")
		}
		w.after(alertAfter, w.name, api.FollowFailing, "a")
		if w.elect(); len(w.leader.Conditions()) != 1 {
			t.Error("the next leader does not continue the alert")
		}
		w.after(48*time.Hour, w.name, api.FollowFailing, "a")
		w.locked(func() {
			if len(w.put) < 48 || !bytes.Equal(w.put[len(w.put)-1], record) || w.writes != before+1 {
				t.Errorf("the record was put %d times, with %d writes to the log", len(w.put), w.writes-before)
			}
			w.put = nil
		})
		w.after(2*time.Hour, w.name, api.FollowFailing, "a")
		w.locked(func() {
			if len(w.put) > 0 {
				t.Error("an expired record was put")
			}
		})
		w.publish(6, pathOf("b"))
		w.after(nextCheck, w.name, api.FollowCurrent, "b")
		if w.elect(); len(w.leader.Conditions()) > 0 {
			t.Error("the alert continues")
		}
	})
}

func TestContinuesAfterAnyFailedWrite(t *testing.T) {
	for every := 2; every <= 5; every++ {
		following(t, 2, func(t *testing.T, w *world) {
			w.locked(func() { w.failEvery = every })
			previous := "a"
			for i := range 4 {
				w.publish(uint64(6+i), pathOf(fmt.Sprint(i)))
				w.elect()
				w.after(nextCheck, w.name, api.FollowCurrent, fmt.Sprint(i), previous)
				previous = fmt.Sprint(i)
			}
			for w.service.Remove(caller.Self(t.Context()), w.name, false) != nil { // the failure was injected
			}
			time.Sleep(time.Minute)
			if left := w.claimsWhere(func(api.Claim) bool { return true }); len(left) > 0 {
				t.Errorf("claims are left: %+v", left)
			}
			if left, err := w.service.List(caller.Self(t.Context())); len(left) > 0 || err != nil {
				t.Errorf("follows are left: %+v, %v", left, err)
			}
		})
	}
}

func TestDNSLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "/ipns/site.test"
		w := newWorld(t)
		link := func(texts ...string) { w.locked(func() { w.txt["_dnslink.site.test."] = texts }) }
		link("secret=1", "dnslink="+w.name+"/docs")
		w.publish(5, pathOf("a"))
		w.add(api.FollowSpec{Name: name})
		if f := w.after(0, name, api.FollowCurrent, pathOf("a")+"/docs"); f.Record.Sequence != 5 {
			t.Errorf("%+v", f.Record)
		}
		link("dnslink=" + pathOf("b"))
		if f := w.after(nextCheck, name, api.FollowCurrent, "b"); f.Record != nil {
			t.Errorf("%+v", f.Record)
		}
		w.publish(4, pathOf("older"))
		for text, want := range map[string]string{
			"dnslink=" + w.name:       "sequence 4",
			"dnslink=" + name:         "more than 4 names",
			"dnslink=/ipns/localhost": "invalid name",
			"dnslink=/ipfs/nonsense":  "not a valid",
			"dnslink=" + pathOf("b") + "/" + strings.Repeat("a", 600): "more than 512",
			"secret=1": "no TXT record",
		} {
			link(text)
			if f := w.after(nextCheck, name, api.FollowFailing, "b"); !strings.Contains(f.LastError, want) || strings.Contains(f.LastError, "secret") {
				t.Errorf("%.40s: %s", text, f.LastError)
			}
		}
	})
}

func TestDNSLinkRecordsAreReadAsByGateways(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "/ipns/site.test"
		w := newWorld(t)
		link := func(texts ...string) { w.locked(func() { w.txt["_dnslink.site.test."] = texts }) }
		link("dnslink=/ipfs/0broken", "dnslink="+pathOf("a"))
		w.add(api.FollowSpec{Name: name})
		w.after(0, name, api.FollowCurrent, "a")
		link("dnslink=" + strings.TrimPrefix(pathOf("b"), "/ipfs/"))
		w.after(nextCheck, name, api.FollowCurrent, "b")
		link("dnslink="+pathOf("c"), "dnslink="+pathOf("d"))
		if f := w.after(nextCheck, name, api.FollowFailing, "b"); !strings.Contains(f.LastError, "several") {
			t.Error(f.LastError)
		}
	})
}

func TestChecksOfTenantsAreLimited(t *testing.T) {
	following(t, 2, func(t *testing.T, w *world) {
		ctx := api.WithCaller(t.Context(), api.Caller{Token: "id", Scopes: api.NewScopes(api.ScopePin)})
		if _, err := w.service.Check(ctx, w.name); api.CodeOf(err) != api.CodeRateLimited {
			t.Errorf("a check right after another: %v", err)
		}
		if _, err := w.service.Add(ctx, api.FollowSpec{Name: w.name, Keep: 1}); api.CodeOf(err) != api.CodeForbidden {
			t.Errorf("keeping fewer versions without the scope unpin: %v", err)
		}
		time.Sleep(tenantCheckGap)
		w.publish(6, pathOf("b"))
		if f, err := w.service.Check(ctx, w.name); err != nil || f.Target != content("b") {
			t.Errorf("%+v, %v", f, err)
		}
	})
}

func TestAddingAgainDropsKeptVersionsOnlyWithTheScopeUnpin(t *testing.T) {
	following(t, 2, func(t *testing.T, w *world) {
		w.publish(6, pathOf("b"))
		w.after(nextCheck, w.name, api.FollowCurrent, "b", "a")
		if err := w.service.Remove(caller.Self(t.Context()), w.name, true); err != nil {
			t.Fatal(err)
		}
		ctx := api.WithCaller(t.Context(), api.Caller{Token: "id", Scopes: api.NewScopes(api.ScopePin)})
		if _, err := w.service.Add(ctx, api.FollowSpec{Name: w.name, Keep: 1}); api.CodeOf(err) != api.CodeForbidden {
			t.Errorf("keeping one of two versions: %v", err)
		}
		if _, err := w.service.Add(ctx, api.FollowSpec{Name: w.name}); err != nil {
			t.Errorf("keeping both, which is the default: %v", err)
		}
	})
}

func TestAddingAgainLowersReplicationOnlyWithTheScopeUnpin(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		spec := api.FollowSpec{Name: w.name, Keep: 1, Options: api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1}}
		for lowered, scope := range []api.Scope{api.ScopeRead, api.ScopeUnpin} {
			ctx := api.WithCaller(t.Context(), api.Caller{Token: "id", Scopes: api.NewScopes(api.ScopePin, scope)})
			if got, err := w.service.Add(ctx, spec); err != nil || got.Options.ReplicationFactorMax != 2-lowered {
				t.Errorf("with the scope %s: %+v, %v", scope, got, err)
			}
		}
	})
}

func TestAddingAgainChangesOnlyWhatItNames(t *testing.T) {
	following(t, 3, func(t *testing.T, w *world) {
		add := func(spec api.FollowSpec) api.FollowSpec {
			t.Helper()
			spec.Name = w.name
			got, err := w.service.Add(caller.Self(t.Context()), spec)
			if err != nil {
				t.Fatal(err)
			}
			return got.FollowSpec
		}
		add(api.FollowSpec{Options: api.PinOptions{ReplicationFactorMin: 3, ReplicationFactorMax: 3, MaxSize: 1000, Metadata: map[string]string{"a": "1"}}})
		add(api.FollowSpec{IntervalSeconds: 600})
		got := add(api.FollowSpec{Options: api.PinOptions{Metadata: map[string]string{"b": "2"}}})
		if o := got.Options; got.Keep != 3 || got.IntervalSeconds != 600 || o.ReplicationFactorMin != 3 || o.MaxSize != 1000 || len(o.Metadata) != 2 {
			t.Errorf("after three changes: %+v", got)
		}
		got = add(api.FollowSpec{Reset: api.Reset{Clear: []string{"keep", "max-size", "meta-a"}}})
		if o := got.Options; got.Keep != 1 || got.IntervalSeconds != 600 || o.ReplicationFactorMin != 3 || o.MaxSize != 0 || len(o.Metadata) != 1 {
			t.Errorf("after clearing three: %+v", got)
		}
		got = add(api.FollowSpec{Keep: 2, Reset: api.Reset{All: true}})
		if o := got.Options; got.Keep != 2 || got.Interval() != api.DefaultFollowInterval || o.ReplicationFactorMin != 0 || len(o.Metadata) != 0 {
			t.Errorf("after replacing all: %+v", got)
		}
	})
}

// The namespace may have been removed during the lookup, and created again for another tenant.
func TestPinsNothingIfTheRecordIsRemovedDuringALookup(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		stored, _ := w.log.Pinset.Record(state.RecordKey{Kind: Kind.Name, Namespace: api.DefaultNamespace, Name: w.name})
		removal := state.RecordCommand{RecordChange: state.RecordChange{Key: stored.RecordKey, Expect: stored.Revision, Remove: true}}
		w.locked(func() { w.duringLookup = func() { clear(w.claims); _ = w.log.Apply(removal.Encode()) } })
		time.Sleep(2 * nextCheck)
		if left := w.claimsWhere(func(api.Claim) bool { return true }); len(left) > 0 {
			t.Errorf("claims were created: %+v", left)
		}
	})
}

func TestErrorsNameTheMissingFlag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		plain := api.FollowSpec{Name: w.name}
		pinset := api.FollowSpec{Name: w.name, Pinset: true, Options: api.PinOptions{MaxSize: 1000}}
		refused := func(spec api.FollowSpec, want string) {
			t.Helper()
			if _, err := w.service.Add(caller.Self(t.Context()), spec); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		w.add(plain)
		if f := w.after(0, w.name, api.FollowFailing); !strings.Contains(f.LastError, "--origin") {
			t.Error(f.LastError)
		}
		w.publish(1, pathOf("index"))
		if f := w.after(nextCheck, w.name, api.FollowFailing, "index"); !strings.Contains(f.LastError, "--budget") {
			t.Error(f.LastError)
		}
		refused(pinset, "without --budget")
		if err := w.service.Remove(caller.Self(t.Context()), w.name, false); err != nil {
			t.Fatal(err)
		}
		w.add(pinset)
		w.after(0, w.name, api.FollowCurrent, "index")
		if f, err := w.service.Add(caller.Self(t.Context()), plain); err != nil || !f.Pinset || f.Options.MaxSize != 1000 {
			t.Errorf("adding it again: %+v, %v", f, err)
		}
		plain.Reset.All = true
		refused(plain, "give --budget again")
		pinset.Keep = 2
		refused(pinset, "omit keep")
	})
}
