package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

const requestKey = "0123456789abcdef"

// inBothNamespaces runs a test on three peers, for a customer and for plain pins. CID 1 can be fetched.
func inBothNamespaces(t *testing.T, name string, test func(*testing.T, *tenantWorld, string)) {
	for _, namespace := range []string{"a", defaultNS} {
		t.Run(name+" in "+namespace, func(t *testing.T) {
			tenants(t, 3, func(c *Config) { c.DefaultMin, c.DefaultMax = 2, 2 }, func(t *testing.T, w *tenantWorld) {
				w.provide(1, 500)
				test(t, w, namespace)
			})
		})
	}
}

func (w *tenantWorld) withScopes(namespace string, scopes ...api.Scope) context.Context {
	return api.WithCaller(w.t.Context(), api.Caller{Namespace: namespace, Token: "limited", Scopes: api.NewScopes(scopes...)})
}

func (w *tenantWorld) bulkLine(ctx context.Context, line api.BulkLine) api.BulkResult {
	w.t.Helper()
	for result := range w.cluster.Bulk(ctx, func(yield func(api.BulkLine) bool) { yield(line) }) {
		if result.Err != nil {
			w.t.Fatal(result.Err)
		}
		return result
	}
	w.t.Fatal("the line has no result")
	return api.BulkResult{}
}

// INV-TRASH: a pin that is made to keep less leaves the entry that an unpin would.
func TestKeepingLessGoesThroughTheTrash(t *testing.T) {
	soon := func() api.PinOptions { return api.PinOptions{ExpireAt: time.Now().Add(2 * time.Second)} }
	direct := api.PinOptions{Mode: api.ModeDirect}
	for name, reduce := range map[string]func(*tenantWorld, string){
		"depth": func(w *tenantWorld, ns string) {
			w.write(ns, api.PinRequest{Cid: testCid(1), Options: direct, Force: true})
		},
		"expiry": func(w *tenantWorld, ns string) { w.pin(ns, 1, soon()) },
		"bulk depth": func(w *tenantWorld, ns string) {
			w.bulkLine(w.as(ns), api.BulkLine{Cid: testCid(1), Options: direct, Force: true})
		},
		"bulk expiry": func(w *tenantWorld, ns string) { w.bulkLine(w.as(ns), api.BulkLine{Cid: testCid(1), Options: soon()}) },
		"import": func(w *tenantWorld, ns string) {
			w.bulkLine(api.WithCaller(w.t.Context(), api.Caller{Namespace: ns}), api.BulkLine{Cid: testCid(1), Options: soon(), Import: &api.Import{}})
		},
		"update": func(w *tenantWorld, ns string) {
			w.pin(ns, 2, direct)
			w.write(ns, api.PinRequest{Cid: testCid(1), Options: api.PinOptions{PinUpdate: testCid(2), ExpireAt: soon().ExpireAt}, Force: true})
		},
		"undo": func(w *tenantWorld, ns string) {
			w.write(ns, api.PinRequest{Cid: testCid(1), Options: direct, Revision: w.get(testCid(1)).Revision})
		},
		"trashed, then expiring": func(w *tenantWorld, ns string) { w.unpin(ns, 1); w.pin(ns, 1, soon()) },
		"trashed, then direct":   func(w *tenantWorld, ns string) { w.unpin(ns, 1); w.pin(ns, 1, direct) },
		"pinned again, then expiring": func(w *tenantWorld, ns string) {
			w.unpin(ns, 1)
			w.pin(ns, 1, api.PinOptions{})
			w.pin(ns, 1, soon())
		},
		"marked as an index": func(w *tenantWorld, ns string) {
			for range 2 {
				w.pin(ns, 1, api.PinOptions{Metadata: map[string]string{"holdfast-orbitdb": "x"}})
			}
		},
	} {
		inBothNamespaces(t, name, func(t *testing.T, w *tenantWorld, ns string) {
			w.keepTrash(ns, 24*time.Hour)
			w.pin(ns, 1, api.PinOptions{})
			reduce(w, ns)
			time.Sleep(10 * time.Second)
			w.cluster.duties.Expire(t.Context())
			w.wantDeepEntry(ns)
			if pin := w.get(testCid(1)); pin.Mode != api.ModeRecursive {
				t.Errorf("the holders keep %+v", pin)
			}
			if len(w.claims(ns, 1)) > 0 && name != "marked as an index" {
				w.unpin(ns, 1)
			}
			if len(w.claims(ns, 1)) == 0 {
				w.restoreAll(ns)
			}
			if got := w.claim(ns, 1).Options; got.Mode != api.ModeRecursive || !got.ExpireAt.IsZero() {
				t.Errorf("restored %+v", got)
			}
		})
	}
}

func TestKeepingEnoughLeavesNoEntry(t *testing.T) {
	inBothNamespaces(t, "expiry", func(t *testing.T, w *tenantWorld, ns string) {
		w.keepTrash(ns, time.Hour)
		for _, options := range []api.PinOptions{factors(3, 3), factors(1, 1), {ExpireAt: time.Now().Add(time.Hour)}} {
			w.pin(ns, 1, options)
		}
		if entries := w.claims(trash.Of(ns), 1); len(entries) > 0 || w.get(testCid(1)).Claimed != (ns != defaultNS) {
			t.Errorf("the trash has %+v", entries)
		}
	})
}

func TestQuotaDoesNotRefuseKeepingLess(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.keepTrash("a", time.Hour)
		w.update("a", api.NamespaceChange{MaxBytes: new(uint64(500)), MaxPins: new(uint64(1))})
		wantCode(t, "add", w.add("a", 1, 500), "")
		w.pin("a", 1, api.PinOptions{ExpireAt: time.Now().Add(time.Minute)})
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 500})
		w.pin("a", 1, api.PinOptions{})
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 500})
	})
}

// INV-TRASH: a request for the same CID that was never complete does not stand in for the pin that it replaced.
func TestReplacedPinOutlivesItsSuccessor(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		w.keepTrash("a", time.Hour)
		w.write("a", api.PinRequest{Cid: testCid(1), Options: api.PinOptions{Mode: api.ModeDirect}, Allocations: []peer.ID{testPeer(0)}, Size: 7})
		w.write("a", api.PinRequest{Cid: testCid(1), Claim: requestKey})
		w.remove("a", api.UnpinRequest{Cid: testCid(1), Claim: new(""), After: &api.ClaimID{Cid: testCid(1), Key: requestKey}})
		w.remove("a", api.UnpinRequest{Cid: testCid(1), Claim: new(requestKey)})
		time.Sleep(time.Minute)
		if entry := w.claim(trash.Of("a"), 1); entry.Options.Mode != api.ModeDirect {
			t.Errorf("the trash has %+v", entry)
		}
	})
}

func TestFewerCopiesNeedTheRight(t *testing.T) {
	add := api.PinRequest{Options: factors(1, 1), Keep: true, Allocations: []peer.ID{testPeer(0)}, Size: 500}
	for name, test := range map[string]struct {
		req            api.PinRequest
		unpin, protect bool
		copies         int
		warning        string
	}{
		"add":                    {add, false, false, 3, "scope unpin"},
		"add, protected":         {add, true, true, 3, "protected"},
		"add with the right":     {add, true, false, 1, ""},
		"add without factors":    {api.PinRequest{Keep: true}, false, true, 3, ""},
		"default factors":        {api.PinRequest{Reset: api.Reset{All: true}}, false, false, 3, "scope unpin"},
		"no factors":             {api.PinRequest{}, false, false, 3, ""},
		"update":                 {api.PinRequest{Options: api.PinOptions{PinUpdate: testCid(2)}}, false, false, 3, "scope unpin"},
		"force without unpin":    {api.PinRequest{Options: factors(1, 1), Force: true}, false, true, 3, "scope unpin"},
		"force":                  {api.PinRequest{Options: factors(1, 1), Force: true}, true, true, 1, ""},
		"defaults with no force": {api.PinRequest{Reset: api.Reset{Clear: []string{"replication"}}}, true, true, 3, "protected"},
	} {
		inBothNamespaces(t, name, func(t *testing.T, w *tenantWorld, ns string) {
			options, ctx := factors(3, 3), w.withScopes(ns, api.ScopePin, api.ScopeAdd)
			if options.Protect, test.req.Cid = test.protect, testCid(1); test.unpin {
				ctx = w.as(ns)
			}
			w.pin(ns, 1, options)
			w.pin(ns, 2, factors(1, 1))
			result, err := w.cluster.Pin(ctx, test.req)
			wantCode(t, "pin", err, "")
			warnings := []string{result.Warning}
			if test.req.Force {
				w.pin(ns, 1, options)
			}
			if !test.req.Keep {
				warnings = append(warnings, w.bulkLine(ctx, api.BulkLine{Cid: testCid(1), Options: test.req.Options, Reset: test.req.Reset, Force: test.req.Force}).Warning)
			}
			for _, warning := range warnings {
				if !strings.Contains(warning, test.warning) || (warning == "") != (test.warning == "") {
					t.Errorf("the warning is %q", warning)
				}
			}
			pin := w.get(testCid(1))
			if pin.ReplicationFactorMin != test.copies || pin.ReplicationFactorMax != test.copies || len(pin.Allocations) != test.copies ||
				pin.Inherited.Replication || result.Pin.Protect != test.protect {
				t.Errorf("the pin is %+v", pin)
			}
		})
	}
}

func TestOtherWaysToFewerCopies(t *testing.T) {
	inBothNamespaces(t, "a pin after a request", func(t *testing.T, w *tenantWorld, ns string) {
		w.write(ns, api.PinRequest{Cid: testCid(1), Claim: requestKey})
		result, err := w.cluster.Pin(w.withScopes(ns, api.ScopePin), pinRequest(testCid(1), factors(1, 1)))
		if err != nil || result.Pin.ReplicationFactorMin != 2 || result.Warning == "" {
			t.Errorf("got %+v, %v", result, err)
		}
	})
	inBothNamespaces(t, "an import of a protected pin", func(t *testing.T, w *tenantWorld, ns string) {
		w.pin(ns, 1, api.PinOptions{Protect: true, ReplicationFactorMin: 3})
		w.bulkLine(api.WithCaller(t.Context(), api.Caller{Namespace: ns}), api.BulkLine{Cid: testCid(1), Options: factors(1, 1), Import: &api.Import{}})
		if pin := w.get(testCid(1)); pin.ReplicationFactorMin != 3 {
			t.Errorf("the pin is %+v", pin)
		}
	})
	inBothNamespaces(t, "a weaker code", func(t *testing.T, w *tenantWorld, ns string) {
		w.pin(ns, 1, factors(1, 3))
		coded := api.PinRequest{Cid: testCid(1), Options: api.PinOptions{Erasure: "2+1"}}
		result, err := w.cluster.Pin(w.withScopes(ns, api.ScopePin), coded)
		if err != nil || result.Pin.Sharding != nil || result.Warning == "" {
			t.Errorf("without the scope unpin: %+v, %v", result, err)
		}
		if result = w.write(ns, coded); result.Pin.Sharding == nil {
			t.Errorf("with it: %+v", result)
		}
	})
}
