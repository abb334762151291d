package blockrepo

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	"github.com/ipfs/boxo/datastore/dshelp"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
)

// next returns the next listing, mapping each CID to whether its pin is recursive.
func next(t *testing.T, list *PinList) map[cid.Cid]bool {
	t.Helper()
	listed := map[cid.Cid]bool{}
	err := list.Next(t.Context(), func(pin ListedPin) bool {
		listed[pin.Cid] = pin.Recursive || pin.Unbacked && string(pin.Record) == "r"
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return listed
}

func TestPinList(t *testing.T) {
	pins, s, _ := pinsOn(t)
	id := func(n int) cid.Cid { return rawBlock(t, []byte(strconv.Itoa(n))).Cid() }
	pin := func(mode pinner.Mode, numbers ...int) {
		t.Helper()
		for _, n := range numbers {
			if err := pins.PinWithMode(t.Context(), id(n), mode, "a name"); err != nil {
				t.Fatal(err)
			}
		}
	}
	list := s.ListPins()
	defer list.Close()
	list.limit = 3
	expect := func(when string, want map[cid.Cid]bool) {
		t.Helper()
		if got := next(t, list); !maps.Equal(got, want) {
			t.Errorf("%s: %v, want %v", when, got, want)
		}
	}
	pin(pinner.Recursive, 1)
	pin(pinner.Direct, 2, 3)
	expect("at first", map[cid.Cid]bool{id(1): true, id(2): false, id(3): false})
	expect("nothing is new", nil)
	pin(pinner.Recursive, 2, 4, 5)
	if err := pins.Unpin(t.Context(), id(5), true); err != nil {
		t.Fatal(err)
	}
	expect("some are new, and one is gone again", map[cid.Cid]bool{id(2): true, id(4): true})
	pin(pinner.Direct, 6, 6, 6, 6)
	expect("more are new than are remembered", map[cid.Cid]bool{id(1): true, id(2): true, id(3): false, id(4): true, id(6): false})
	expect("and then none", nil)
	if err := s.Put(t.Context(), ds.NewKey(UnbackedPrefix).Child(dshelp.NewKeyFromBinary(id(7).Bytes())), []byte("r")); err != nil {
		t.Fatal(err)
	}
	pin(pinner.Direct, 8)
	if err := list.Next(t.Context(), func(ListedPin) bool { return false }); err != nil {
		t.Fatal(err)
	}
	expect("after a listing that was stopped", map[cid.Cid]bool{id(7): true, id(8): false})
	expect("an unbacked pin is listed once too", nil)

	ctx, cancel := context.WithCancel(t.Context())
	again := s.ListPins()
	defer again.Close()
	if err := again.Next(ctx, func(ListedPin) bool { cancel(); return true }); !errors.Is(err, context.Canceled) {
		t.Errorf("a list that was cut short ends with %v", err)
	}
	if all := next(t, again); len(all) != 7 || !all[id(7)] {
		t.Errorf("the listing after it has %v", all)
	}
}

// Kubo briefly removes a pin when it is pinned again. The listings must not miss it. (INV-PINNED)
func TestPinListWhilePinsAreMade(t *testing.T) {
	pins, s, _ := pinsOn(t)
	random := rand.New(rand.NewPCG(1, 2))
	all := map[cid.Cid]bool{}
	for round := range 200 {
		var made []cid.Cid
		for range 5 {
			c := rawBlock(t, []byte(strconv.Itoa(random.IntN(5+round/4)))).Cid()
			made, all[c] = append(made, c), true
		}
		var pinning sync.WaitGroup
		pinning.Go(func() {
			for _, c := range made {
				if err := pins.PinWithMode(t.Context(), c, pinner.Recursive, ""); err != nil {
					t.Error(err)
				}
			}
		})
		list := s.ListPins()
		listed := next(t, list)
		maps.Copy(listed, next(t, list))
		pinning.Wait()
		maps.Copy(listed, next(t, list))
		list.Close()
		if !maps.Equal(listed, all) {
			t.Fatalf("round %d: %d pins of %d were listed", round, len(listed), len(all))
		}
	}
}
