package dashboard

import (
	"log/slog"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestOverviewShowsTheGateway(t *testing.T) {
	f := newFixture(t)
	if f.get("/ui/").has(`id="gateway"`) {
		t.Error("a peer without a gateway shows one")
	}
	for _, on := range []bool{false, true} {
		f.Handler = New(Config{Sessions: f, API: f.fakeAPI(), Logger: slog.New(slog.DiscardHandler),
			Gateway: func() *Gateway {
				return &Gateway{URLs: []string{"https://gateway.example/"}, Routing: on, Trustless: on}
			}})
		for _, scope := range []api.Scope{api.ScopeAdmin, api.ScopeRead} {
			f.caller = tokenWith(scope)
			p := f.get("/ui/")
			if !p.has("https://gateway.example/ipfs/") || p.has("https://gateway.example/routing/v1") != on || p.has("Trustless") != on {
				t.Errorf("scope %s, routing and trustless %t:\n%s", scope, on, p.Body)
			}
		}
	}
}

func TestGatewayLinksFollowTheSetting(t *testing.T) {
	f, c := newFixture(t), testCid(0).String()
	var current *Gateway
	f.Handler = New(Config{Sessions: f, API: f.fakeAPI(), Logger: slog.New(slog.DiscardHandler), Gateway: func() *Gateway { return current }})
	for _, test := range []struct {
		gateway *Gateway
		want    string
	}{
		{&Gateway{URLs: []string{"https://a.example/", "https://b.example"}}, `href="https://a.example/ipfs/` + c + `"`},
		{&Gateway{URLs: []string{"https://b.example"}, Trustless: true}, `href="https://b.example/ipfs/` + c + `?format=car"`},
		{&Gateway{}, ""},
		{nil, ""},
	} {
		current = test.gateway
		for _, link := range []string{"/ui/pins", "/ui/pins/" + c} {
			if p := f.get(link); p.Code != 200 || !p.has(test.want) || p.has("noreferrer") != (test.want != "") {
				t.Errorf("%s with %+v:\n%s", link, current, p.Body)
			}
		}
	}
}
