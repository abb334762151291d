package follow

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
)

// offlineCustomer owns one name, and is alone in pinning one CID.
type offlineCustomer struct {
	name string
	pin  api.Cid
}

func (offlineCustomer) InUse() bool                            { return true }
func (o offlineCustomer) NameOffline(name string) bool         { return "/ipns/"+name == o.name }
func (o offlineCustomer) ContentOffline(roots ...api.Cid) bool { return slices.Contains(roots, o.pin) }

func TestFollowDoesNotKeepAnOfflineNameOnline(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.link(w.name)
		w.followDaily("bob", domain)
		w.gateway(SitesConfig{})(domain, "a")
		sites := NewSites(w.leader.deps, SitesConfig{Offline: offlineCustomer{name: w.name}})
		for _, name := range []string{w.name, domain} {
			if version, found := sites.Lookup(t.Context(), name); found || !version.Offline {
				t.Errorf("%s: %+v", name, version)
			}
		}
	})
}

func TestFollowedDomainIsOfflineUntilItMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, target := newWorld(t), pathOf("a")+"/sub"
		w.link(target)
		w.followDaily("bob", domain)
		w.gateway(SitesConfig{})(domain, target)
		w.locked(func() { w.suspension.Reason = "phishing" })
		version, found := NewSites(w.leader.deps, SitesConfig{Offline: offlineCustomer{pin: content(target)}}).Lookup(t.Context(), domain)
		for path, want := range map[string]bool{target + "/page": true, target + "2": false, pathOf("b"): false} {
			if found || version.OfflineAt(api.Path(path)) != want {
				t.Errorf("%s: found %t, want offline: %t", path, found, want)
			}
		}
	})
}
