package record

import (
	"fmt"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The lane depends on the name up to the first slash, and groups are spread evenly.
func TestLaneOf(t *testing.T) {
	lane := func(name string) uint8 { return laneOf(api.Pin{PinOptions: api.PinOptions{Name: name}}) }
	for _, name := range []string{"", "photo.jpg", "/photo.jpg", "customer17"} {
		if lane(name) != 0 {
			t.Errorf("%q has lane %d", name, lane(name))
		}
	}
	if lane("customer17/a") != lane("customer17/b/c") {
		t.Error("one customer has two lanes")
	}
	pins := map[uint8]int{}
	for i := range 100 * Lanes {
		pins[lane(fmt.Sprintf("customer%d/photo.jpg", i))]++
	}
	for i := 1; i < Lanes; i++ {
		if n := pins[uint8(i)]; n < 50 || n > 200 {
			t.Errorf("lane %d has %d of %d groups", i, n, 100*Lanes)
		}
	}
}

// A namespace has one lane whatever its pins are called, and a name does not select a namespace's lane.
func TestLaneOfNamespace(t *testing.T) {
	lane := func(namespace, name string) uint8 {
		return laneOf(api.Pin{Namespace: namespace, PinOptions: api.PinOptions{Name: name}})
	}
	used, shared := map[uint8]bool{}, 0
	for i := range 10 * Lanes {
		namespace := fmt.Sprint("customer-", i)
		own := lane(namespace, "")
		if own == 0 || lane(namespace, "a/x") != own || lane(namespace, "b/x") != own {
			t.Fatalf("%s has lanes %d, %d and %d", namespace, own, lane(namespace, "a/x"), lane(namespace, "b/x"))
		}
		if used[own] = true; lane("", namespace+"/x") == own || lane("", "/"+namespace+"/x") == own {
			shared++
		}
	}
	if len(used) < Lanes*9/10 || shared > 30 { // 10 collisions are expected by chance
		t.Errorf("namespaces use %d lanes, and %d share theirs with a name", len(used), shared)
	}
}

func TestOneLane(t *testing.T) {
	for _, one := range []bool{true, false} {
		policy := Policy{OneLane: func() bool { return one }}
		pin := api.Pin{PinOptions: api.PinOptions{Name: "customer/file"}}
		if rec, _ := policy.Converge(Record{}, false, pin, true, 1); (rec.Lane == 0) != one {
			t.Errorf("OneLane %t: the pin waits in lane %d", one, rec.Lane)
		}
	}
}
