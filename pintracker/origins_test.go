package pintracker

import (
	"fmt"
	"testing"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestNamespacesShareTheOriginsOfAFetch(t *testing.T) {
	own := multiaddr.StringCast("/memory/0")
	claims := []api.Claim{{Namespace: "a", Options: api.PinOptions{Origins: []multiaddr.Multiaddr{own, own}}}}
	for n := range api.MaxClaimsPerCid {
		claim := api.Claim{Namespace: "b"}
		for i := range api.MaxOrigins {
			claim.Options.Origins = append(claim.Options.Origins, multiaddr.StringCast(fmt.Sprint("/memory/", 1+n*api.MaxOrigins+i)))
		}
		claims = append(claims, claim)
	}
	if got := originsOf(claims); len(got) != maxNamespaceOrigins+1 || !got[1].Equal(own) {
		t.Errorf("origins %v", got)
	}
}
