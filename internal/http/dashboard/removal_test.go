package dashboard

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestWarningsPrecedeRemoval(t *testing.T) {
	f, page := newFixture(t), "/ui/peers/"+testPeer(0).String()
	f.routes["GET /peers/{peer}/drain"] = respond(api.Drain{Draining: true, Done: true})
	f.routes["GET /peers/{peer}/removal-warnings"] = respond([]string{"it has unfinished uploads"})
	for _, link := range []string{page, page + "/drain"} {
		if p := f.get(link); !p.has("has unfinished uploads") {
			t.Errorf("%s: status %d\n%s", link, p.Code, p.Body)
		}
	}
}
