package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/files"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
)

const defaultNS = api.DefaultNamespace

func named(name string, lo, hi int) api.PinOptions {
	return api.PinOptions{Name: name, Metadata: map[string]string{"of": name}, ReplicationFactorMin: lo, ReplicationFactorMax: hi}
}

// Each namespace gets its own view, and the pin satisfies all of them until the last one unpins (INV-CLAIM).
func TestSharedPin(t *testing.T) {
	tenants(t, 4, nil, func(t *testing.T, w *tenantWorld) {
		plain := w.pin(defaultNS, 1, named("ours", 1, 1))
		if plain.Claim != nil || w.get(testCid(1)).Claimed {
			t.Fatalf("the default namespace's pin is not plain: %+v", plain)
		}
		time.Sleep(time.Minute)
		secret := named("secret", 3, 3)
		secret.Protect = true
		if got := w.pin("a", 1, secret); got.Claim == nil || got.Claim.Creator != "token:of-a" || got.Pin.Namespace != "a" {
			t.Errorf("result %+v", got)
		}
		pin := w.get(testCid(1))
		if pin.Name != "ours" || pin.Protect || !pin.Timestamp.Equal(plain.Pin.Timestamp) || len(pin.Allocations) != 3 ||
			!pin.AllocatedTo(plain.Pin.Allocations[0]) {
			t.Errorf("placement %+v", pin)
		}
		keep := api.PinRequest{Cid: testCid(1), Keep: true}
		for _, got := range []api.PinResult{w.write("b", keep), w.write(defaultNS, keep), w.unpin("b", 1), w.unpin(defaultNS, 1)} {
			if text := fmt.Sprintf("%+v %+v", got.Pin, got.Claim); strings.Contains(text, "secret") || got.Pin.Protect || got.Pin.ReplicationFactorMin != 1 {
				t.Errorf("a result shows another namespace's options: %s", text)
			}
		}
		if after := w.get(testCid(1)); after.Name != "" || len(after.Metadata) > 0 || after.Namespace != "a" || !slices.Equal(after.Allocations, pin.Allocations) {
			t.Errorf("placement without the default namespace: %+v", after)
		}
		_, err := w.cluster.Unpin(w.as("a"), api.UnpinRequest{Cid: testCid(1)})
		wantCode(t, "protected claim", err, api.CodeProtected)
		if w.remove("a", api.UnpinRequest{Cid: testCid(1), Force: true}); w.get(testCid(1)).Revision != 0 {
			t.Error("the pin outlived its last claim")
		}
	})
}

// Requests about a CID that only others have are answered as if nobody had it.
func TestOtherNamespacesStayHidden(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		answers := func(namespace string) (out []string) {
			ctx := w.as(namespace)
			_, unpin := w.cluster.Unpin(ctx, api.UnpinRequest{Cid: testCid(1), Force: true})
			_, atRevision := w.cluster.Unpin(ctx, api.UnpinRequest{Cid: testCid(1), Revision: 1 << 20})
			_, move := w.cluster.Pin(ctx, api.PinRequest{Cid: testCid(1), Revision: max(1, w.get(testCid(1)).Revision), Reallocate: true})
			bulk, _ := w.cluster.BulkChunk(ctx, []api.BulkLine{{Cid: testCid(1), Unpin: true}})
			for _, err := range []error{unpin, atRevision, move, bulk[0].Err, w.tryPin(namespace, 2, api.PinOptions{PinUpdate: testCid(1)})} {
				if api.CodeOf(err) == "" {
					t.Errorf("a request of %s succeeded", namespace)
				}
				out = append(out, fmt.Sprint(err))
			}
			return out
		}
		before := slices.Concat(answers("b"), answers(defaultNS))
		w.pin("a", 1, api.PinOptions{Protect: true})
		if after := slices.Concat(answers("b"), answers(defaultNS)); !slices.Equal(before, after) {
			t.Errorf("without the pin:\n%s\nwith it:\n%s", strings.Join(before, "\n"), strings.Join(after, "\n"))
		}
		w.claim("a", 1)
	})
}

// Removing a claim needs no peer and drops no copy. The excess goes later.
func TestRemovingAClaimKeepsCopies(t *testing.T) {
	for _, wide := range []int{3, api.Everywhere} {
		tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
			w.provide(1, 100)
			w.pin("a", 1, factors(2, 2))
			w.pin(defaultNS, 1, factors(wide, wide))
			for i := range 3 {
				w.setState(i, api.PeerSuspect)
			}
			if w.unpin(defaultNS, 1); len(w.get(testCid(1)).Allocations) != 3 {
				t.Fatalf("after the unpin it is on %v", w.get(testCid(1)).Allocations)
			}
			for i := range 3 {
				w.setState(i, api.PeerUp)
			}
			defer w.lead()()
			if time.Sleep(time.Minute); len(w.get(testCid(1)).Allocations) != 2 {
				t.Errorf("in the end it is on %v", w.get(testCid(1)).Allocations)
			}
		})
	}
}

func TestClaimsThatCannotBePlaced(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		w.tag("ssd", "hdd", "hdd")
		w.pin("a", 1, factors(1, 3))
		before := w.get(testCid(1))
		for what, options := range map[string]api.PinOptions{
			"too many replicas":          factors(4, 4),
			"it would cost two replicas": {Avoid: []string{"disk=hdd"}},
			"no peer has the tag":        {Require: []string{"disk=tape"}},
		} {
			admin := api.WithCaller(t.Context(), api.Caller{User: "root", Namespace: "b"})
			_, err := w.cluster.Pin(admin, pinRequest(testCid(1), options))
			wantCode(t, what, err, api.CodeNotEnoughPeers)
		}
		if after := w.get(testCid(1)); after.Revision != before.Revision || len(w.claims("b", 1)) > 0 {
			t.Errorf("a refused claim changed the pin to %+v", after)
		}

		// Another claim's minimum neither blocks a claim nor appears in its error.
		w.pin("a", 2, factors(3, 3))
		w.down(1)
		w.down(2)
		time.Sleep(time.Hour)
		if err := w.tryPin("b", 2, factors(2, 2)); !strings.Contains(fmt.Sprint(err), "at least 2 peers") {
			t.Errorf("error %v", err)
		}
		if w.pin("b", 2, factors(1, 1)); len(w.get(testCid(2)).Allocations) != 3 || w.get(testCid(2)).ReplicationFactorMin != 3 {
			t.Errorf("pin %+v", w.get(testCid(2)))
		}
	})
}

// An add that brings a new claim does not replace holders whose state is unknown.
func TestAddKeepsTheHoldersOfOtherClaims(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		w.have(1, factors(2, 2), 1, 2)
		w.others[testPeer(1)].silent.Store(true)
		w.others[testPeer(2)].silent.Store(true)
		if err := w.add("a", 1, 100); err != nil || len(w.get(testCid(1)).Allocations) != 3 {
			t.Errorf("it is on %v: %v", w.get(testCid(1)).Allocations, err)
		}
	})
}

// A tenant cannot use the options that would change another namespace's replicas of a shared CID.
func TestOptionsThatTenantsCannotUse(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		for what, options := range map[string]api.PinOptions{
			"require":          {Require: []string{"host=a"}},
			"avoid":            {Avoid: []string{"host=a"}},
			"spread-by":        {SpreadBy: []string{"other"}},
			"every peer":       factors(-1, -1),
			"replicated block": {Mode: api.ModeDirect, ReplicationFactorMax: 3},
		} {
			wantCode(t, what, w.tryPin("a", 1, options), api.CodeForbidden)
		}
	})
}

// An earlier expiry removes a pin, so the scope pin alone does not allow it.
func TestEarlierExpiryNeedsTheScopeUnpin(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		soon := api.PinOptions{ExpireAt: time.Now().Add(time.Minute)}
		for i, namespace := range []string{defaultNS, "a"} {
			pinOnly := api.WithCaller(t.Context(), api.Caller{Namespace: namespace, Token: "t", Scopes: api.NewScopes(api.ScopePin)})
			w.pin(namespace, i, api.PinOptions{})
			_, err := w.cluster.Pin(pinOnly, pinRequest(testCid(i), soon))
			wantCode(t, "existing pin", err, api.CodeForbidden)
			_, err = w.cluster.Pin(pinOnly, pinRequest(testCid(10+i), soon))
			wantCode(t, "new pin", err, "")
		}
	})
}

func TestMFSPinsNeedTheScopeNode(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		root := api.NewCid(cid.MustParse("bafkqaaa"))
		request := pinRequest(root, api.PinOptions{Metadata: map[string]string{api.MetaFilesOf: "peer"}})
		token := api.WithCaller(t.Context(), api.Caller{Token: "t", Scopes: api.NewScopes(api.ScopePin, api.ScopeUnpin)})
		_, err := w.cluster.Pin(token, request)
		wantCode(t, "forged", err, api.CodeForbidden)
		_, err = w.cluster.Pin(t.Context(), request)
		wantCode(t, "by the peer", err, "")
		_, err = w.cluster.Unpin(token, api.UnpinRequest{Cid: root})
		wantCode(t, "unpinned", err, api.CodeForbidden)
	})
}

func TestRulesOfNamespaces(t *testing.T) {
	tenants(t, 3, func(c *Config) { c.DefaultMin, c.DefaultMax = -1, -1 }, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{MaxReplication: addressOf(uint32(2))})
		chosen := api.PinOptions{UserAllocations: []peer.ID{testPeer(1)}, ReplicationFactorMax: 1}
		for what, test := range map[string]struct {
			namespace string
			options   api.PinOptions
			want      api.Code
		}{
			"depth":             {"a", api.PinOptions{Mode: "recursive-2"}, api.CodeInvalid},
			"every peer":        {"a", factors(-1, -1), api.CodeOverQuota},
			"too many replicas": {"a", factors(1, 3), api.CodeOverQuota},
			"chosen holders":    {"a", chosen, api.CodeForbidden},
			"unknown namespace": {"c", api.PinOptions{}, api.CodeNotFound},
			"all namespaces":    {api.AllNamespaces, api.PinOptions{}, api.CodeInvalid},
		} {
			wantCode(t, what, w.tryPin(test.namespace, 1, test.options), test.want)
			_, err := w.cluster.Allocate(w.as(test.namespace), test.options)
			wantCode(t, "add with "+what, err, test.want)
		}
		_, err := w.cluster.Pin(w.as("a"), api.PinRequest{Cid: testCid(1), Claim: "Not a key"})
		if wantCode(t, "key", err, api.CodeInvalid); w.state.Size() != 0 {
			t.Error("a refused request left a pin")
		}
		if pin := w.pin("a", 1, api.PinOptions{}).Pin; pin.ReplicationFactorMin != 2 || len(pin.Allocations) != 2 {
			t.Errorf("the defaults were not capped: %+v", pin)
		}
		if placement, err := w.cluster.Allocate(w.as("a"), api.PinOptions{}); err != nil || len(placement.Peers) != 2 {
			t.Errorf("an add goes to %v: %v", placement.Peers, err)
		}
		admin := api.WithCaller(t.Context(), api.Caller{User: "root", Namespace: "a"})
		if got, err := w.cluster.Pin(admin, pinRequest(testCid(2), chosen)); err != nil || !slices.Equal(got.Pin.Allocations, chosen.UserAllocations) {
			t.Errorf("an administrator's pin is on %v: %v", got.Pin.Allocations, err)
		}
	})
}

func TestKeyedClaims(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		for _, namespace := range []string{defaultNS, "a"} {
			first := w.write(namespace, api.PinRequest{Cid: testCid(1), Claim: "one"})
			w.write(namespace, api.PinRequest{Cid: testCid(1), Claim: "two"})
			w.pin(namespace, 1, api.PinOptions{})
			time.Sleep(time.Minute)
			if again := w.write(namespace, api.PinRequest{Cid: testCid(1), Claim: "one"}); !again.Claim.Created.Equal(first.Claim.Created) {
				t.Errorf("created changed from %s to %s", first.Claim.Created, again.Claim.Created)
			}
			two := api.UnpinRequest{Cid: testCid(1), Claim: addressOf("two")}
			if got := w.remove(namespace, two); got.Claim.ID.Key != "two" || len(w.claims(namespace, 1)) != 2 {
				t.Errorf("removed %+v, left %+v", got.Claim, w.claims(namespace, 1))
			}
			_, err := w.cluster.Unpin(w.as(namespace), two)
			wantCode(t, "removed twice", err, api.CodeNotFound)
			if w.unpin(namespace, 1); w.state.Size() != 0 {
				t.Errorf("left %+v", w.claims(namespace, 1))
			}
		}
	})
}

// A write whose answer was lost takes effect once, and namespaces may use the same request IDs (INV-ONCE).
func TestClaimsAreRetried(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		for _, namespace := range []string{defaultNS, "a", "b"} {
			w.lose = 1
			got := w.write(namespace, api.PinRequest{Cid: testCid(1), RequestID: "pin", Options: api.PinOptions{Name: namespace}})
			if got.Pin.Name != namespace || w.claim(namespace, 1).Options.Name != namespace {
				t.Errorf("%s got %+v", namespace, got.Pin)
			}
		}
		for _, namespace := range []string{"a", defaultNS, "b"} {
			w.lose = 1
			if got := w.remove(namespace, api.UnpinRequest{Cid: testCid(1), RequestID: "unpin"}); got.Pin.Name != namespace {
				t.Errorf("%s got %+v", namespace, got.Pin)
			}
		}
		want := []string{"pin default of-default", "pin a of-a", "pin b of-b", "unpin a of-a", "unpin default of-default", "unpin b of-b"}
		if got := w.audit(api.AuditQuery{Cid: testCid(1)}); !slices.Equal(got, want) {
			t.Errorf("audit log %q", got)
		}
	})
}

// A claim that arrives between the decision and the commit of an unpin keeps the pin.
func TestClaimDuringUnpin(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.pin(defaultNS, 1, api.PinOptions{})
		w.before = func() { _, _ = w.cluster.BulkChunk(w.as("a"), []api.BulkLine{{Cid: testCid(1)}}) } // checked below
		w.unpin(defaultNS, 1)
		if w.claim("a", 1); len(w.claims(defaultNS, 1)) > 0 {
			t.Error("the default namespace still has it")
		}
	})
}

func TestClaimsExpireSeparately(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		in := func(d time.Duration) api.PinOptions { return api.PinOptions{ExpireAt: time.Now().Add(d)} }
		w.pin(defaultNS, 1, in(time.Minute))
		w.pin(defaultNS, 2, in(time.Minute))
		w.pin("a", 1, in(time.Minute))
		w.pin("b", 1, in(3*time.Minute))
		defer w.lead()()
		time.Sleep(2 * time.Minute)
		if w.claim("b", 1); len(w.claims("a", 1))+len(w.claims(defaultNS, 1)) > 0 {
			t.Error("expired claims remain")
		}
		if time.Sleep(2 * time.Minute); w.state.Size() != 0 {
			t.Error("expired pins remain")
		}
		got := slices.DeleteFunc(w.audit(api.AuditQuery{}), func(record string) bool { return !strings.HasPrefix(record, "expire") })
		if slices.Sort(got); !slices.Equal(got, []string{"expire a ", "expire b ", "expire default ", "expire default "}) {
			t.Errorf("audit log %q", got)
		}
	})
}

func TestReplacedClaims(t *testing.T) {
	for _, namespace := range []string{defaultNS, "a"} {
		tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
			defer w.lead()()
			for old := range 3 {
				w.provide(old, 100)
				w.pin(namespace, old, api.PinOptions{})
				w.pin("b", old, api.PinOptions{})
				w.pin(namespace, 10+old, api.PinOptions{})
				w.remove(namespace, api.UnpinRequest{Cid: testCid(old), After: &api.ClaimID{Cid: testCid(10 + old)}})
			}
			time.Sleep(time.Minute)
			if got := w.claim(namespace, 0).ReplacedBy.Cid; got != testCid(10) {
				t.Errorf("replaced by %s", got)
			}
			w.provide(10, 100)                    // complete
			w.unpin(namespace, 11)                // gone
			w.pin(namespace, 2, api.PinOptions{}) // requested again
			w.provide(12, 100)
			time.Sleep(2 * time.Second)
			for old, want := range []int{0, 0, 1} {
				if w.claim("b", old); len(w.claims(namespace, old)) != want {
					t.Errorf("%s: CID %d has the claims %+v", namespace, old, w.claims(namespace, old))
				}
			}
			_, err := w.cluster.Unpin(w.as(namespace), api.UnpinRequest{Cid: testCid(2), After: &api.ClaimID{Cid: testCid(2)}})
			wantCode(t, "replaced by itself", err, api.CodeInvalid)
		})
	}
}

// The old claim stays until the new one has as many copies.
func TestReplacementNeedsAsManyCopies(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.provide(1, 100)
		w.provide(2, 100)
		w.pin("a", 1, factors(1, 2))
		w.pin("a", 2, factors(1, 2))
		w.others[testPeer(1)].silent.Store(true)
		w.remove("a", api.UnpinRequest{Cid: testCid(1), After: &api.ClaimID{Cid: testCid(2)}})
		defer w.lead()()
		time.Sleep(time.Minute)
		w.claim("a", 1)
		w.others[testPeer(1)].silent.Store(false)
		if time.Sleep(time.Minute); len(w.claims("a", 1)) > 0 {
			t.Error("the old claim remains")
		}
	})
}

// Repair, drain, declines and writes that wait for copies move a claimed pin and leave its claims alone.
func TestClaimedPinsMove(t *testing.T) {
	tenants(t, 7, nil, func(t *testing.T, w *tenantWorld) {
		w.provide(1, 100)
		if _, err := w.cluster.Pin(api.WithCaller(t.Context(), api.Caller{Namespace: "a"}), pinRequest(testCid(1),
			api.PinOptions{Name: "secret", ReplicationFactorMin: 2, UserAllocations: []peer.ID{testPeer(1), testPeer(2)}})); err != nil {
			t.Fatal(err)
		}
		w.write("b", api.PinRequest{Cid: testCid(1), Claim: "key", Options: factors(1, 1)})
		defer w.lead()()
		time.Sleep(time.Second)
		before := fmt.Sprint(w.claim("a", 1), w.claim("b", 1))
		for step, move := range []func(peer.ID) error{
			func(from peer.ID) error { w.down(1); return nil },
			func(from peer.ID) error { w.drain(api.DrainRequest{Peer: from, Begin: true}); return nil },
			func(from peer.ID) error {
				return w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: from})
			},
			func(from peer.ID) error {
				pin := w.get(testCid(1))
				w.others[from].silent.Store(true)
				got := w.write("b", api.PinRequest{Cid: pin.Cid, Options: pin.PinOptions, Revision: pin.Revision, Reallocate: true,
					Allocations: pin.Allocations[1:], Failed: []peer.ID{from}})
				if got.Pin.ReplicationFactorMin != 1 || got.Pin.Namespace != "b" || len(got.Pin.Allocations) != 2 {
					t.Errorf("result %+v", got.Pin)
				}
				return nil
			},
		} {
			from := w.get(testCid(1)).Allocations[0]
			if err := move(from); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
			if pin := w.get(testCid(1)); pin.AllocatedTo(from) || len(pin.Allocations) != 2 || !pin.Claimed || pin.Namespace != "a" {
				t.Fatalf("after move %d from %s it is on %v: %+v", step, from, pin.Allocations, pin)
			}
		}
		if after := fmt.Sprint(w.claim("a", 1), w.claim("b", 1)); after != before {
			t.Errorf("the claims changed from %s to %s", before, after)
		}
	})
}

// New defaults reach inherited claims within their quota, and survive the next change of the pin.
func TestPolicyReachesClaims(t *testing.T) {
	tenants(t, 4, func(c *Config) { c.DefaultMin, c.DefaultMax = 1, 1 }, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{MaxReplication: addressOf(uint32(2))})
		w.write(defaultNS, api.PinRequest{Cid: testCid(0), Claim: "key"})
		w.pin("b", 0, factors(1, 1))
		w.pin("a", 1, api.PinOptions{})
		w.pin("b", 2, factors(1, 1))
		w.defaults(3, 3)
		if diff := w.policy(api.PolicyRequest{Diff: true}); diff.Changed != 2 {
			t.Errorf("preview %+v", diff)
		}
		w.applyPolicy(api.PolicyRequest{}, 0, 0)
		w.unpin("b", 0)
		for i, want := range []int{3, 2, 1} {
			if pin := w.get(testCid(i)); pin.ReplicationFactorMin != want || len(pin.Allocations) != want {
				t.Errorf("pin %d is %+v, want %d replicas", i, pin, want)
			}
		}
	})
}

// Holders verify a pin when its time changes, so other claims coming and going change it at most once each.
func TestOtherClaimsDoNotRepeatAPin(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		first := w.pin("a", 1, api.PinOptions{}).Pin
		time.Sleep(time.Minute)
		w.pin("b", 1, api.PinOptions{})
		shared := w.get(testCid(1))
		time.Sleep(time.Minute)
		w.unpin("b", 1)
		if pin := w.get(testCid(1)); !pin.Timestamp.Equal(shared.Timestamp) || !slices.Equal(pin.Allocations, first.Allocations) {
			t.Errorf("it changed from %+v to %+v", shared, pin)
		}
	})
}

// An update of a plain pin ends as it would have if no other namespace had claimed the CIDs meanwhile.
func TestUpdateOfAPinThatBecomesClaimed(t *testing.T) {
	for _, abandoned := range []bool{false, true} {
		tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
			updates := replace.Open("", w.cluster, slog.New(slog.DiscardHandler))
			w.pin(defaultNS, 2, api.PinOptions{})
			old := updates.Begin(t.Context(), w.pin(defaultNS, 1, named("ours", 1, 1)).Pin, testCid(2))
			for i := 1; i <= 2; i++ {
				w.provide(i, 100)
				w.pin("a", i, named("secret", 3, 3))
			}
			if abandoned {
				w.unpin(defaultNS, 2)
			}
			defer w.lead()()
			why := updates.Finish(t.Context(), old, testCid(2), time.Second)
			if w.claim("a", 1); abandoned != (why != "") || abandoned != (len(w.claims(defaultNS, 1)) == 1) {
				t.Fatalf("abandoned %t: %q, claims %+v", abandoned, why, w.claims(defaultNS, 1))
			}
			if abandoned {
				if got := w.claim(defaultNS, 1).Options; got.ReplicationFactorMax != 1 || len(got.Metadata) != 1 {
					t.Errorf("the old pin has the options %+v", got)
				}
			}
		})
	}
}

// mfs is a node whose MFS root a test sets.
type mfs struct {
	fakeNode
	root cid.Cid
}

func (m *mfs) Files(context.Context) (cid.Cid, error) { return m.root, nil }
func (m *mfs) FilesChanged() <-chan struct{}          { return nil }

// A peer finds and removes its pin of an old MFS root, and no other claim on it.
func TestClaimedMFSRoot(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		root, err := cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.IDENTITY}.Sum([]byte("\x0a\x02\x08\x01"))
		if err != nil {
			t.Fatal(err)
		}
		w.write(defaultNS, api.PinRequest{Cid: api.NewCid(root), Claim: "key"})
		node := &mfs{root: root}
		keeper := files.New(files.Config{Self: testPeer(0)}, node, w.cluster, slog.New(slog.DiscardHandler))
		wantCode(t, "register", keeper.Register(t.Context()), "")
		w.write("a", api.PinRequest{Cid: api.NewCid(root), Options: named("theirs", 1, 1)})
		if !w.get(api.NewCid(root)).IsFiles() {
			t.Fatalf("pin %+v", w.get(api.NewCid(root)))
		}
		node.root = cid.Undef
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		wantCode(t, "run", keeper.Run(ctx), "")
		if claims, err := w.state.ClaimsOn(root); len(claims) != 2 || claims[0].ID.Key != "key" || claims[1].Namespace != "a" {
			t.Errorf("claims %+v, %v", claims, err)
		}
	})
}

func TestBulkClaims(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{MaxPins: addressOf(uint64(6))})
		w.pin("b", 0, named("secret", 2, 2))
		run := func(unpin bool) []api.BulkResult {
			lines := make([]api.BulkLine, 10)
			for i := range lines {
				lines[i] = api.BulkLine{Line: i, Cid: testCid(i), Unpin: unpin, Options: named("mine", 1, 1)}
			}
			results, err := w.cluster.BulkChunk(w.as("a"), lines)
			if err != nil {
				t.Fatal(err)
			}
			return results
		}
		var revision uint64
		for round, refusal := range []api.Code{api.CodeOverQuota, api.CodeOverQuota, api.CodeNotFound} {
			for i, result := range run(round == 2) {
				if i < 6 && (result.Err != nil || result.Pin.Name != "mine" || result.Pin.ReplicationFactorMin != 1) ||
					i >= 6 && (result.Err == nil || result.Err.Code != refusal) {
					t.Errorf("round %d, line %d: %+v", round, i, result)
				}
			}
			if round == 1 && w.get(testCid(0)).Revision != revision {
				t.Error("a repeated line rewrote its pin")
			}
			revision = w.get(testCid(0)).Revision
		}
		w.wantUsage("a", api.NamespaceUsage{})
		w.claim("b", 0)
	})
}

func TestRestoredClaims(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("a", 10)
		saved := api.Claim{Namespace: "a", ID: api.ClaimID{Cid: testCid(1), Key: "key"}, Creator: "token:old", Bytes: 500,
			Created: time.Now().Add(-time.Hour).UTC(), ReplacedBy: api.ClaimID{Cid: testCid(2)}}
		line := api.BulkLine{Cid: testCid(1), Options: named("saved", 1, 1), Import: &api.Import{Claim: &saved, Allocations: []peer.ID{testPeer(2)}}}
		results, err := w.cluster.BulkChunk(w.as("a"), []api.BulkLine{line})
		if err != nil || results[0].Err == nil || results[0].Err.Code != api.CodeForbidden {
			t.Fatalf("a token restored a claim: %+v, %v", results, err)
		}
		first, again := oneChunk(t, w.cluster, []api.BulkLine{line})[0], oneChunk(t, w.cluster, []api.BulkLine{line})[0]
		if first.Err != nil || again.Err != nil || again.Index != first.Index {
			t.Fatalf("restored: %+v, again: %+v", first, again)
		}
		defer w.lead()()
		time.Sleep(time.Minute) // its replacement may be further on in the backup
		got := w.claim("a", 1)
		if got.ID != saved.ID || got.Creator != saved.Creator || !got.Created.Equal(saved.Created) || got.ReplacedBy != saved.ReplacedBy ||
			got.Options.Name != "saved" || !w.get(testCid(1)).AllocatedTo(testPeer(2)) {
			t.Errorf("claim %+v", got)
		}
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 500})
	})
}

func TestUnpinGuardPerNamespace(t *testing.T) {
	tenants(t, 1, func(c *Config) { c.Unpins.Free = 2 }, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{UnpinGuard: addressOf(true)})
		w.pinMany(w.as("b"), 0, 200)
		w.pinMany(w.as("a"), 0, 40)
		w.pinMany(w.as(defaultNS), 0, 20)
		time.Sleep(24 * time.Hour)
		gone, refusal := w.unpinSome(w.as("a"), 0, 40, "")
		if gone != 10 || !strings.Contains(fmt.Sprint(refusal), "namespace a by 10 of 40") {
			t.Fatalf("%d went in a, then %v", gone, refusal)
		}
		if n, refused := w.unpinSome(w.as(defaultNS), 0, 20, refusal.Confirm); n != 5 {
			t.Errorf("%d went in the default namespace, then %v", n, refused)
		}
		if n, refused := w.unpinSome(w.as("b"), 0, 200, ""); refused != nil {
			t.Errorf("%d went without a guard, then %v", n, refused)
		}
		if !slices.ContainsFunc(w.cluster.conditions(), func(c api.Condition) bool {
			return c.Subject == "a/token:of-a" && strings.Contains(c.Message, "--namespace a pin confirm "+refusal.Confirm)
		}) {
			t.Errorf("alerts %+v", w.cluster.conditions())
		}
		for _, wrong := range [][2]string{{"b", refusal.Confirm}, {defaultNS, refusal.Confirm}, {defaultNS, "a/" + refusal.Confirm}} {
			_, err := w.cluster.ConfirmUnpins(w.as(wrong[0]), wrong[1])
			wantCode(t, "confirmed in "+wrong[0], err, api.CodeNotFound)
		}
		if _, err := w.cluster.ConfirmUnpins(w.as("a"), refusal.Confirm); err != nil {
			t.Fatal(err)
		}
		if n, refused := w.unpinSome(w.as("a"), 10, 40, ""); refused != nil {
			t.Errorf("%d went after the confirmation, then %v", n, refused)
		}
	})
}
