package model

import (
	"context"
	"fmt"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
)

const originsKey = "restapi.origins"

// settingKinds change settings that the model's promises do not depend on.
func settingKinds() []kind {
	return []kind{
		{name: "change origins", feature: tenants, weight: 2, routes: []string{"POST /config"},
			draw: func(_ generator, s *Step) { s.Item, s.By = "", operator }, perform: (*run).changeOrigins},
	}
}

// changeOrigins replaces or withdraws the origin of a customer, or of the cluster, and checks every peer.
func (r *run) changeOrigins(s Step) {
	in := s.Namespace
	if in == api.DefaultNamespace {
		in = ""
	}
	origin := fmt.Sprintf("https://%s-%d.example", s.Namespace, s.Seed)
	change, allowed := api.SettingsChange{Set: map[string]string{originsKey: origin}}, map[string]bool{}
	old := r.origins(in)
	if old != "" {
		allowed[old] = false
	}
	if allowed[origin] = old == "" || s.Seed%2 == 0; !allowed[origin] {
		change = api.SettingsChange{Unset: []string{originsKey}}
	}
	r.insist(func(ctx context.Context) error { return ignore(r.admin(in).ChangeSettings(ctx, change)) })
	r.awaitLeader()
	for _, p := range r.live {
		for origin, want := range allowed {
			r.await(func() *Failure { return r.checkPreflight(p, origin, want) })
		}
	}
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) checkPreflight(p Peer, origin string, allowed bool) *Failure {
	err := attempt(func(ctx context.Context) error {
		e := r.driver.Endpoint(p)
		request := must(http.NewRequestWithContext(ctx, http.MethodOptions, e.REST+"/pins", nil))
		request.Header = http.Header{"Origin": {origin}, "Access-Control-Request-Method": {http.MethodPost}}
		return ignore(exchange(e.Transport, request))
	})
	switch {
	case allowed && err != nil:
		return r.failure(Refused, claimID{}, "peer %d refuses the origin %s: %v", p.Number, origin, err)
	case !allowed && api.CodeOf(err) != api.CodeForbidden:
		return r.failure(Permitted, claimID{}, "peer %d does not refuse the origin %s: %v", p.Number, origin, err)
	}
	return nil
}

// origins returns the stored origins of a namespace, or of the cluster if it is empty.
func (r *run) origins(in string) string {
	for _, setting := range ask(r, func(ctx context.Context) (api.Settings, error) { return r.admin(in).Settings(ctx) }).Settings {
		if setting.Key == originsKey {
			return setting.Value
		}
	}
	return ""
}
