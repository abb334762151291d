package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/files"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Any request for a pin that is being replaced changes it, even an identical one. So the update
// notices, and the pin stays.
func TestRequestedWhileReplaced(t *testing.T) {
	options := api.PinOptions{Name: "n", Metadata: map[string]string{"k": "v"}}
	bulk := func(w *world, line api.BulkLine) { bulkAll(t, w.cluster, []api.BulkLine{line}) }
	pin := func(w *world, request api.PinRequest) { _, _ = w.cluster.Pin(t.Context(), request) } // the test checks the pin instead
	for name, again := range map[string]func(*world, api.Pin){
		"bulk":                        func(w *world, _ api.Pin) { bulk(w, bulkPin(1, 1, options)) },
		"bulk with all that is there": func(w *world, now api.Pin) { now.PinUpdate = api.Cid{}; bulk(w, bulkPin(1, 1, now.PinOptions)) },
		"import of an export": func(w *world, now api.Pin) {
			line := bulkPin(1, 1, now.PinOptions)
			line.Import = &api.Import{Timestamp: now.Timestamp, Allocations: now.Allocations}
			bulk(w, line)
		},
		"pin":       func(w *world, _ api.Pin) { pin(w, pinRequest(testCid(1), options)) },
		"pin again": func(w *world, _ api.Pin) { pin(w, api.PinRequest{Cid: testCid(1), RequestID: "p", Keep: true}) },
	} {
		for _, version := range []uint32{1, api.FallbackSince} {
			t.Run(fmt.Sprint(name, "/", version), func(t *testing.T) {
				w := newWorld(t, 3, nil)
				w.offerVersion(version)
				pin(w, pinRequest(testCid(2), options))
				from := options
				from.PinUpdate = testCid(3) // which is gone by then
				bulkAll(t, w.cluster, []api.BulkLine{{Line: 1, Cid: testCid(3), Options: options, RequestID: "f"}})
				first, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), from))
				if err != nil {
					t.Fatal(err)
				}
				bulkAll(t, w.cluster, []api.BulkLine{{Line: 1, Cid: testCid(3), Unpin: true, RequestID: "u"}})
				marked := replace.Open("", w.cluster, slog.New(slog.DiscardHandler)).Begin(t.Context(), first.Pin, testCid(2))
				if marked.Metadata[api.MetaReplacedBy] != testCid(2).String() || !slices.Equal(marked.Allocations, first.Pin.Allocations) {
					t.Fatalf("marked: %+v", marked)
				}
				again(w, w.get(testCid(1)))
				if pin := w.get(testCid(1)); !maps.Equal(pin.Metadata, options.Metadata) || pin.Revision == marked.Revision {
					t.Errorf("asked for again: %+v", pin)
				}
				for claim := range w.state.ReplacedClaims() {
					t.Errorf("still being replaced: %+v", claim)
				}
			})
		}
	}
}

// offerVersion raises the command version as far as a second peer that supports version allows.
func (w *world) offerVersion(version uint32) {
	w.propose(state.PutMemberCommand{Member: api.Member{ID: testPeer(1), CommandVersion: version}}.Encode())
	w.cluster.agreement.RaiseVersion(w.t.Context())
}

// replace has next replace old, which stays if next is removed first.
func (w *tenantWorld) replace(namespace string, old, next int) error {
	_, err := w.cluster.Unpin(w.as(namespace), api.UnpinRequest{Cid: testCid(old), After: &api.ClaimID{Cid: testCid(next)}, Fallback: true})
	return err
}

// wantVersions lets the leader work, and expects the CIDs 0 to 3 as in "0>1 1": 0 is being replaced by 1.
func (w *tenantWorld) wantVersions(namespace, want string) {
	w.t.Helper()
	time.Sleep(time.Minute)
	var got []string
	all := []api.Cid{testCid(0), testCid(1), testCid(2), testCid(3)}
	for i := range all {
		for _, claim := range w.claims(namespace, i) {
			got = append(got, strings.TrimSuffix(fmt.Sprint(i, ">", slices.Index(all, claim.ReplacedBy.Cid)), ">-1"))
		}
	}
	if strings.Join(got, " ") != want {
		w.t.Errorf("namespace %s has %q, want %q", namespace, got, want)
	}
}

// Each case begins while 1, which nobody has, is replacing 0.
func TestReplace(t *testing.T) {
	two := factors(1, 2)
	chain := func(w *tenantWorld, ns string) {
		w.pin(ns, 2, two)
		wantCode(t, "chain", w.replace(ns, 1, 2), "")
	}
	expire := func(w *tenantWorld, ns string) {
		w.pin(ns, 1, api.PinOptions{ExpireAt: time.Now().Add(5 * time.Second)})
	}
	for _, test := range []struct {
		name, want string
		then       func(w *tenantWorld, ns string)
	}{
		{"incomplete", "0>1 1", func(*tenantWorld, string) {}},
		{"complete", "1", func(w *tenantWorld, _ string) { w.provide(1, 100) }},
		{"a holder is silent", "0>1 1", func(w *tenantWorld, _ string) { w.others[testPeer(1)].silent.Store(true); w.provide(1, 100) }},
		{"unproven", "0>1 1", func(w *tenantWorld, _ string) {
			w.answer(1, api.PinInfoShort{Status: api.StatusPinned, Bytes: 100, UnprovenSince: addressOf(time.Now())})
		}},
		{"asks for fewer", "1", func(w *tenantWorld, ns string) { w.pin(ns, 1, factors(1, 1)); w.provide(1, 100) }},
		{"unpinned", "0", func(w *tenantWorld, ns string) { w.pin("b", 1, two); w.unpin(ns, 1); w.provide(1, 100) }},
		{"expires", "0", expire},
		{"made direct", "0 1", func(w *tenantWorld, ns string) {
			w.write(ns, api.PinRequest{Cid: testCid(1), Options: api.PinOptions{Mode: api.ModeDirect}, Force: true})
			w.provide(1, 100)
		}},
		{"protected meanwhile", "0 1", func(w *tenantWorld, ns string) {
			w.pin(ns, 0, api.PinOptions{Protect: true})
			wantCode(t, "protected", w.replace(ns, 0, 1), api.CodeProtected)
			w.provide(1, 100)
		}},
		{"withdrawn", "0 1", func(w *tenantWorld, ns string) {
			_, err := w.cluster.Unpin(w.as(ns), api.UnpinRequest{Cid: testCid(0), Withdraw: true})
			wantCode(t, "without After", err, api.CodeInvalid)
			w.remove(ns, api.UnpinRequest{Cid: testCid(0), After: &api.ClaimID{Cid: testCid(1)}, Withdraw: true})
			w.provide(1, 100)
		}},
		{"back to the first", "0", func(w *tenantWorld, ns string) {
			wantCode(t, "cycle", w.replace(ns, 1, 0), api.CodeConflict)
			w.pin(ns, 0, two)
			wantCode(t, "pinned again", w.replace(ns, 1, 0), "")
		}},
		{"chain, last complete", "2", func(w *tenantWorld, ns string) { chain(w, ns); w.provide(2, 100) }},
		{"chain, middle complete", "1>2 2", func(w *tenantWorld, ns string) { chain(w, ns); w.provide(1, 100) }},
		{"chain, all complete", "2", func(w *tenantWorld, ns string) { chain(w, ns); w.provide(1, 100); w.provide(2, 100) }},
		{"chain, middle expires", "0>2 2", func(w *tenantWorld, ns string) { expire(w, ns); chain(w, ns) }},
		{"joins a chain", "0>1 1 3>1", func(w *tenantWorld, ns string) { w.pin(ns, 3, two); wantCode(t, "join", w.replace(ns, 3, 0), "") }},
	} {
		for _, ns := range []string{defaultNS, "a"} {
			t.Run(test.name+"/"+ns, func(t *testing.T) {
				tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
					w.provide(0, 100)
					w.pin(ns, 0, two)
					w.pin(ns, 1, two)
					wantCode(t, "replace", w.replace(ns, 0, 1), "")
					test.then(w, ns)
					defer w.lead()()
					w.wantVersions(ns, test.want)
				})
			})
		}
	}
}

// A pin on every peer keeps a holder that is down. Only the oldest version waits for it.
func TestVersionsOnEveryPeerDoNotAccumulate(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		w.others[testPeer(2)].silent.Store(true)
		for i, want := range []string{"0", "0>1 1", "0>2 2", "0>3 3"} {
			w.provide(i, 100)
			if w.pin(defaultNS, i, factors(api.Everywhere, api.Everywhere)); i > 0 {
				wantCode(t, "replace", w.replace(defaultNS, i-1, i), "")
			}
			w.wantVersions(defaultNS, want)
		}
		w.others[testPeer(2)].silent.Store(false)
		w.wantVersions(defaultNS, "3")
	})
}

func TestVersionsDoNotAccumulateBehindASlowHolder(t *testing.T) {
	for complete, want := range []string{"0>3 3", "1>3 3", "2>3 3", "3"} { // the slow holder has 0 and this version
		tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
			w.others[testPeer(1)].statusOf = func(c api.Cid) (api.PinInfoShort, bool) {
				if c == testCid(0) || c == testCid(complete) {
					return w.holderStatus(testPeer(1), c)
				}
				return api.PinInfoShort{Status: api.StatusPinning}, true
			}
			for i := range 4 {
				w.provide(i, 100)
				if w.pin(defaultNS, i, factors(1, 2)); i > 0 {
					wantCode(t, "replace", w.replace(defaultNS, i-1, i), "")
				}
			}
			defer w.lead()()
			w.wantVersions(defaultNS, want)
		})
	}
}

// Only version 1 is on two disks. Its second holder has restarted, and cannot say so yet.
func TestIntermediateVersionStaysWhileAHolderChecksIt(t *testing.T) {
	for _, checking := range []api.TrackerStatus{api.StatusPinQueued, api.StatusPinning, api.StatusClusterError} {
		t.Run(checking.String(), func(t *testing.T) {
			tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
				var checked atomic.Bool
				w.others[testPeer(1)].statusOf = func(c api.Cid) (api.PinInfoShort, bool) {
					if c == testCid(1) && checked.Load() {
						return w.holderStatus(testPeer(1), c)
					}
					return api.PinInfoShort{Status: checking}, true
				}
				for i := range 4 {
					w.provide(i, 100)
					if w.pin(defaultNS, i, factors(1, 2)); i > 0 {
						wantCode(t, "replace", w.replace(defaultNS, i-1, i), "")
					}
				}
				defer w.lead()()
				w.wantVersions(defaultNS, "0>1 1>2 2>3 3")
				checked.Store(true)
				time.Sleep(time.Minute)
				w.wantVersions(defaultNS, "1>3 3")
			})
		})
	}
}

func TestUpdateIsCancelled(t *testing.T) {
	for _, size := range []int{1, api.MaxMetadataBytes - 1} {
		tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
			old := w.pin(defaultNS, 0, api.PinOptions{Metadata: map[string]string{"k": strings.Repeat("v", size)}}).Pin
			updates := replace.Open("", w.cluster, slog.New(slog.DiscardHandler))
			marked := updates.Begin(t.Context(), old, w.pin(defaultNS, 1, api.PinOptions{}).Pin.Cid)
			w.wantVersions(defaultNS, "0>1 1")
			updates.Cancel(t.Context(), marked)
			if w.wantVersions(defaultNS, "0 1"); !maps.Equal(w.get(old.Cid).Metadata, old.Metadata) {
				t.Error("the metadata has changed")
			}
		})
	}
}

func TestImportedCycleKeepsTheNewest(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		for i := range 3 {
			w.provide(i, 100)
			saved := api.Claim{Namespace: "a", Created: time.Now().Add(time.Duration(i-9) * time.Hour), ReplacedBy: api.ClaimID{Cid: testCid((i + 1) % 3)}}
			oneChunk(t, w.cluster, []api.BulkLine{{Cid: testCid(i), Import: &api.Import{Claim: &saved}}})
		}
		defer w.lead()()
		w.wantVersions("a", "2")
	})
}

// The import stops before the successor of 0. That of 2 arrives, and its owner removes it.
func TestImportedClaimOutlastsAMissingSuccessor(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.pin("a", 3, factors(1, 2))
		for _, i := range []int{0, 2} {
			w.provide(i, 100)
			saved := api.Claim{Namespace: "a", Created: time.Now().Add(-time.Hour), ReplacedBy: api.ClaimID{Cid: testCid(i + 1)}}
			oneChunk(t, w.cluster, []api.BulkLine{{Cid: testCid(i), Import: &api.Import{Claim: &saved}}})
		}
		w.unpin("a", 3)
		time.Sleep(time.Hour)
		defer w.lead()()
		w.wantVersions("a", "0")
	})
}

// Updates that began at a held version reach the leader, also if the peer crashes before it rewrites its file.
func TestHeldUpdatesAreHandedOver(t *testing.T) {
	path := filepath.Join(t.TempDir(), "replacing.json")
	synctest.Test(t, func(t *testing.T) {
		w := &tenantWorld{fetchWorld: &fetchWorld{world: newWorld(t, 2, nil)}}
		w.offerVersion(api.FallbackSince - 1)
		w.others[testPeer(1)].silent.Store(true)
		open := func(path string) *replace.Updates {
			return replace.Open(path, w.cluster, slog.New(slog.DiscardHandler))
		}
		old := w.pin(defaultNS, 0, factors(2, 2)).Pin
		for i, via := range []*replace.Updates{open(""), open(path)} { // the first peer never returns
			next := w.pin(defaultNS, i+1, factors(2, 2)).Pin
			via.Finish(t.Context(), via.Begin(t.Context(), old, next.Cid), next.Cid, 0)
			old = next
		}
		w.wantVersions(defaultNS, "0 1 2")
		saved, err := os.ReadFile(path)
		wantCode(t, "read", err, "")
		w.offerVersion(api.FallbackSince)
		for _, writes := range []uint64{2, 0} {
			wantCode(t, "write", os.WriteFile(path, saved, 0o600), "")
			before := w.state.Applied()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			wantCode(t, "run", open(path).Run(ctx), "")
			cancel()
			w.wantVersions(defaultNS, "0>1 1>2 2")
			if left, err := os.ReadFile(path); string(left) != "{}" || w.state.Applied() != before+writes {
				t.Errorf("%d writes, want %d; the file has %s, %v", w.state.Applied()-before, writes, left, err)
			}
		}
	})
}

// An old MFS root is left to the leader, unless the files have returned to it.
func TestMFSRootsAreReplaced(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		node, roots := &mfs{}, map[string]api.Cid{}
		for _, text := range []string{"a", "b", "a"} {
			node.root, _ = cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.IDENTITY}.Sum([]byte(text))
			roots[text] = api.NewCid(node.root)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			wantCode(t, "run", files.New(files.Config{Self: testPeer(0)}, node, w.cluster, slog.New(slog.DiscardHandler)).Run(ctx), "")
			cancel()
		}
		for text, want := range map[string]api.Cid{"a": {}, "b": roots["a"]} {
			if claims, err := w.state.ClaimsOn(roots[text].Cid); len(claims) != 1 || claims[0].ReplacedBy.Cid != want || !w.get(roots[text]).IsFiles() {
				t.Errorf("root %s has the claims %+v, %v", text, claims, err)
			}
		}
	})
}
