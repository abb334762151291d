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
