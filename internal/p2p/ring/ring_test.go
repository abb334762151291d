package ring

import (
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestNeighboursAreBoundedAndMutual(t *testing.T) {
	var members []peer.ID
	for n := 1; n <= 20; n++ {
		members = append(members, peer.ID(fmt.Sprint(n*7919%101)))
		for _, self := range members {
			found := Neighbours(self, members)
			if want := min(n-1, 2*Reach); len(found) != want || found[self] {
				t.Fatalf("of %d members, %q has the neighbours %v, want %d others", n, self, found, want)
			}
			for other := range found {
				if !Neighbours(other, members)[self] {
					t.Fatalf("of %d members, %q is a neighbour of %q but not the reverse", n, other, self)
				}
			}
		}
	}
}
