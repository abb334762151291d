package model

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

const originsKey = "restapi.origins"

// settingKinds change settings that the model's promises do not depend on.
func settingKinds() []kind {
	return []kind{
		{name: "change origins", feature: tenants, weight: 2, routes: []string{"POST /config"},
			draw: func(_ generator, s *Step) { s.Item, s.By = "", operator }, perform: (*run).changeOrigins},
		{name: "change settings", feature: tenants, weight: 2, draw: clusterWide, perform: (*run).changeSettings},
	}
}

// changeSettings replaces several of the cluster's settings in one request. The default replication is never
// below defaultCopies, so the promises hold. The peers have their own users, so the stored ones admit nobody.
func (r *run) changeSettings(s Step) {
	user := fmt.Sprint("user", s.Seed%1000)
	want := map[string]string{"replication.max": fmt.Sprint(defaultCopies + s.Seed%2), "ipfs.gateway_urls": fmt.Sprintf("https://gateway-%d.example", s.Seed)}
	want["repair.bytes_per_second"], want["repair.pins_per_second"] = fmt.Sprint(10+s.Seed%90, " MiB"), fmt.Sprint(50+s.Seed%950)
	change := api.SettingsChange{Set: maps.Clone(want)}
	want["http.users"], change.Set["http.users"] = user, user+":password-of-"+user
	r.insist(func(ctx context.Context) error { return ignore(r.admin("").ChangeSettings(ctx, change)) })
	r.shared = want
	r.result.Reached[stepPrefix+s.Kind]++
}

// checkSettings requires the last acknowledged settings, confirmed by every live peer. No fault, import or restore changes them.
func (r *run) checkSettings() *Failure {
	if r.shared == nil {
		return nil
	}
	got := ask(r, func(ctx context.Context) (api.Settings, error) { return r.admin("").Settings(ctx) })
	for key, want := range r.shared {
		if !slices.ContainsFunc(got.Settings, func(s api.Setting) bool { return s.Key == key && s.Set && s.Value == want }) {
			return r.failure(Surplus, claimID{}, "%s=%s was acknowledged, but the settings are %+v", key, want, got.Settings)
		}
	}
	if len(got.Pending) > len(r.dead) {
		return r.failure(Surplus, claimID{}, "%d peers are lost, but %v have not confirmed the settings", len(r.dead), got.Pending)
	}
	return nil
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
