package cluster

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
)

// An unproven copy does not count as the copy that allows another peer to be removed.
func TestLastCopyBesideUnprovenCopy(t *testing.T) {
	f := newFetchWorld(t, 4, 0, nil)
	f.have(1, factors(1, 2), 1, 2)
	f.have(2, factors(1, 3), 1, 2, 3)
	f.have(3, factors(1, 2), 2, 3)
	f.down(1)
	last := func() (cids []api.Cid) {
		for pin, err := range f.cluster.LastCopies(t.Context(), []peer.ID{testPeer(1)}) {
			if err != nil {
				t.Fatal(err)
			}
			cids = append(cids, pin.Cid)
		}
		return cids
	}
	if cids := last(); len(cids) != 0 {
		t.Errorf("others have all, and these are last copies: %v", cids)
	}
	f.setLeader(testPeer(3))
	f.change(3, func(view *api.PeerView) {
		for i := 1; i <= 3; i++ {
			view.Report.Doubts = append(view.Report.Doubts, api.Doubt{Peer: testPeer(2), Cid: testCid(i), Since: time.Now()})
		}
	})
	if cids := last(); !slices.Equal(cids, []api.Cid{testCid(1)}) {
		t.Errorf("last copies are %v, want %v", cids, testCid(1))
	}
}

// A holder that cannot list all its incomplete pins counts only for those that it confirms (INV-LAST).
func TestRemovalBesideUncheckedHolder(t *testing.T) {
	const pins = 300 // more than one request
	for name, c := range map[string]struct {
		damaged []api.Cid
		err     error
		refusal string
	}{
		"intact":  {},
		"damaged": {damaged: []api.Cid{testCid(0), testCid(7)}, refusal: "of 1 of its pins: " + testCid(7).String()},
		"silent":  {err: errSilent, refusal: "of 299 of its pins"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFetchWorld(t, 4, 0, nil)
				f.have(0, factors(1, 3), 1, 2, 3)
				for i := 1; i < pins; i++ {
					f.have(i, factors(1, 2), 1, 2)
				}
				holder := f.others[testPeer(2)]
				holder.unchecked, holder.held, holder.err = true, nil, c.err
				holder.statusOf = func(id api.Cid) (api.PinInfoShort, bool) {
					if slices.Contains(c.damaged, id) {
						return api.PinInfoShort{Status: api.StatusPinQueued}, true
					}
					return f.statusOf(testPeer(2), id)
				}
				f.down(1)
				err := f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)})
				if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("the removal returned %v, want %q", err, c.refusal)
				}
			})
		})
	}
}

// lastCopies returns the message of the last-copy alert, or "".
func (f *fetchWorld) lastCopies() string {
	f.cluster.duties.LookForLastCopies(f.t.Context())
	return f.lastCopiesWhileLeading()
}

// lastCopiesWhileLeading is lastCopies for a peer whose leader loops are running.
func (f *fetchWorld) lastCopiesWhileLeading() string {
	for _, alert := range f.cluster.Alerts() {
		if alert.Name == api.AlertLastCopy {
			return alert.Message
		}
	}
	return ""
}

// The last copy of a pin is on a dead peer, and the new holder cannot fetch it. Every leader keeps
// the dead holder allocated and raises an alert until others have the pin (INV-LAST).
func TestLastCopyAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, 0, nil)
		f.have(1, factors(1, 1), 1)
		f.have(2, factors(1, 2), 1, 2)
		f.have(3, factors(-1, -1))
		f.down(1)
		f.unfetchable[testCid(1).KeyString()], f.unfetchable[testCid(3).KeyString()] = true, true // none of the others has them
		round := func(after time.Duration) {
			time.Sleep(after)
			f.repairRounds(f.cluster.duties.Mover())
		}
		expect := func(when string, parts ...string) {
			t.Helper()
			time.Sleep(time.Minute)
			text := f.lastCopies()
			if (text == "") != (len(parts) == 0) {
				t.Errorf("%s: %q", when, text)
			}
			for _, part := range parts {
				if !strings.Contains(text, part) {
					t.Errorf("%s: %q lacks %q", when, text, part)
				}
			}
		}
		round(3 * time.Second)
		if held := f.get(testCid(1)).Allocations; len(held) != 2 || !slices.Contains(held, testPeer(1)) {
			t.Errorf("the pin is on %v", held)
		}
		expect("after repair", "live peer: 2 (", testCid(1).String(), testCid(3).String(), "peer1")
		round(15 * time.Minute)
		if held := f.get(testCid(2)).Allocations; slices.Contains(held, testPeer(1)) {
			t.Errorf("a pin that others have is still on %v", held)
		}
		f.restart(func(*Deps) {})
		expect("another leader", "live peer: 2 (", testCid(1).String())

		if _, err := f.cluster.Pin(t.Context(), pinRequest(testCid(1), factors(1, 1))); err != nil {
			t.Fatal(err)
		}
		expect("somebody pins it again", "live peer: 2 (", testCid(1).String())
		f.mustImport(importOf(1, 1, 1, testPeer(2)))
		expect("an old export is imported", "live peer: 2 (", testCid(1).String(), "peer1")
		clear(f.unfetchable)
		round(time.Minute)
		expect("others found it")
		if held := f.get(testCid(1)).Allocations; len(held) != 1 || slices.Contains(held, testPeer(1)) {
			t.Errorf("the pin is on %v", held)
		}
	})
}

// A peer that returns with the last copy keeps it, and the replacement is removed.
func TestLastCopyReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Hour, nil)
		f.have(1, factors(1, 1), 1)
		f.down(1)
		stop := f.lead()
		defer stop()
		time.Sleep(time.Minute)
		if held := f.get(testCid(1)).Allocations; len(held) != 2 {
			t.Errorf("while its peer is down the pin is on %v", held)
		}
		f.setState(1, api.PeerUp)
		time.Sleep(time.Minute)
		if held := f.get(testCid(1)).Allocations; !slices.Equal(held, []peer.ID{testPeer(1)}) {
			t.Errorf("when its peer is back the pin is on %v", held)
		}
	})
}

// A removed peer stays allocated to a pin of which it may have the last copy. An update of that pin
// goes to other peers, as it does while a holder is down, and marking the pin keeps its holders (INV-LAST).
func TestSuccessorOfALastCopy(t *testing.T) {
	for name, lose := range map[string]func(*fetchWorld) error{
		"removed": func(f *fetchWorld) error {
			return f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1), Force: true})
		},
		"down": func(f *fetchWorld) error { f.down(1); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFetchWorld(t, 4, 0, nil)
				f.have(1, factors(1, 1), 1)
				f.unfetchable[testCid(1).KeyString()] = true
				if err := lose(f); err != nil {
					t.Fatal(err)
				}
				for _, repaired := range []bool{false, true} {
					if repaired {
						time.Sleep(3 * time.Second)
						f.cluster.duties.Mover().Round(t.Context())
					}
					next := testCid(2)
					result, err := f.cluster.Pin(t.Context(), pinRequest(next, api.PinOptions{PinUpdate: testCid(1)}))
					if err != nil || len(result.Pin.Allocations) != 1 || result.Pin.AllocatedTo(testPeer(1)) {
						t.Errorf("repaired %t: the next pin is on %v, %v", repaired, result.Pin.Allocations, err)
					}
					if _, err := f.cluster.Unpin(t.Context(), api.UnpinRequest{Cid: next}); err != nil {
						t.Error(err)
					}
				}
				old := f.get(testCid(1))
				f.have(2, factors(1, 1), 0)
				list := replace.Open("", f.cluster, slog.New(slog.DiscardHandler))
				if marked := list.Begin(t.Context(), old, testCid(2)); marked.Revision == old.Revision || !slices.Equal(marked.Allocations, old.Allocations) {
					t.Errorf("marked, the pin is on %v, before on %v", marked.Allocations, old.Allocations)
				}
			})
		})
	}
}

// A peer that is removed without force had no unique data, so no last-copy alert names it.
func TestRemovalLeavesNoLastCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, 0, nil)
		f.unfetchable[testCid(1).KeyString()], f.unfetchable[testCid(2).KeyString()] = true, true
		f.have(1, factors(1, 1), 1)
		f.have(2, factors(1, 2), 1, 2)
		stop := f.lead()
		defer stop()
		synctest.Wait() // a new term starts with no knowledge of removed peers
		if err := f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)}); err != nil {
			t.Fatal(err)
		}
		for range 60 {
			time.Sleep(time.Second)
			if text := f.lastCopiesWhileLeading(); text != "" {
				t.Fatal(text)
			}
		}
		for i := 1; i <= 2; i++ {
			if held := f.get(testCid(i)).Allocations; len(held) != i || slices.Contains(held, testPeer(1)) {
				t.Errorf("pin %d is on %v", i, held)
			}
		}
	})
}

// Lowering the maximum keeps the complete copies, whichever peers the allocator prefers (INV-LAST).
func TestLowerMaximumKeepsCompleteCopies(t *testing.T) {
	for name, before := range map[string]api.PinOptions{"on three peers": factors(3, 3), "everywhere": factors(-1, -1)} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFetchWorld(t, 3, time.Hour, nil)
				for i := range 20 {
					f.have(i, before)
					f.mu.Lock()
					for _, holder := range []int{i % 3, (i + 1) % 3} { // these have only started to fetch
						delete(f.since[testPeer(holder)], testCid(i).KeyString())
					}
					f.mu.Unlock()
					switch i % 3 {
					case 0:
						if _, err := f.cluster.Pin(t.Context(), pinRequest(testCid(i), factors(1, 1))); err != nil {
							t.Fatal(err)
						}
					case 1:
						f.mustImport(importOf(i, 1, 1, testPeer(i%3)))
					case 2:
						line := api.BulkLine{Cid: testCid(i), Options: factors(1, 1)}
						for result := range f.cluster.Bulk(t.Context(), slices.Values([]api.BulkLine{line})) {
							if result.Err != nil {
								t.Error(result.Err)
							}
						}
					}
					if pin := f.get(testCid(i)); len(pin.Allocations) != 1 || f.completeCopies(i) != 1 {
						t.Errorf("pin %d is on %v, whole on %d", i, pin.Allocations, f.completeCopies(i))
					}
				}
			})
		})
	}
}
