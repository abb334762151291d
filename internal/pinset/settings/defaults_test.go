package settings

import (
	"fmt"
	"testing"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
)

// The router of ipfs.kubo_defaults is not the peer's own value.
func TestClusterRouterReplacesTheDefault(t *testing.T) {
	w, own := newWorld(t, ""), config.New()
	own.IPFSDelegatedRouters = []string{netconf.KuboRouter}
	must(w.change("", `{"set":{"ipfs.delegated_routers":"https://router.example"}}`))
	c := Combine(own, map[string]string{"ipfs.delegated_routers": "default"}, must(w.service.Store.Load(t.Context())))
	same(t, "routers", fmt.Sprint(c.Config.Network().DelegatedRouters, c.Warnings()), "[https://router.example] []")
}

func TestGetShowsTheNetworkDefaultsInUse(t *testing.T) {
	public, upgraded, private := config.New(), config.New(), config.New()
	public.IPFSDelegatedRouters, private.IPFSPublic = []string{netconf.KuboRouter}, false
	for name, test := range map[string]struct {
		leader, other config.Config
		set, want     string
	}{
		"new":            {public, public, "", "[auto " + netconf.KuboRouter + "]"},
		"private leader": {private, public, "", "[auto " + netconf.KuboRouter + "]"},
		"upgraded":       {upgraded, upgraded, "", "[auto ]"},
		"private":        {private, private, "", "[ ]"},
		"set":            {public, public, "https://router.example", "[auto https://router.example]"},
	} {
		w, sources := newWorld(t, ""), map[string]string{"ipfs.delegated_routers": "default"}
		if test.set != "" {
			must(w.change("", `{"set":{"ipfs.delegated_routers":"`+test.set+`"}}`))
		}
		w.service.Preview = func(stored Stored) *Combined { return Combine(test.leader, sources, stored) }
		w.service.Reports = func(visit func(string, bool, map[string]string)) {
			visit("other", false, Combine(test.other, sources, must(w.service.Store.Load(t.Context()))).Report("other", "cluster"))
		}
		var got []string
		for _, setting := range must(w.service.get(t.Context(), "")).Settings {
			if isPublic(setting.Key) {
				got = append(got, setting.Value)
			}
		}
		same(t, name, got, test.want)
	}
}
