package adopt

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-ipfs/holdfast/config"
)

// kuboSwarm is the part of Kubo's config that node.ExistingNetwork lacks. A nil flag has Kubo's default, true.
type kuboSwarm struct {
	Addresses               struct{ AppendAnnounce, NoAnnounce []string }
	AutoConf, HTTPRetrieval struct{ Enabled *bool }
	Routing                 struct {
		Type             string
		DelegatedRouters []string
	}
	Swarm struct {
		AddrFilters       []string
		DisableNatPortMap bool
	}
}

func readSwarm(repo string) (k kuboSwarm, _ error) {
	data, err := os.ReadFile(filepath.Join(repo, "config"))
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if err != nil {
		return k, fmt.Errorf("read config of %s: %w", repo, err)
	}
	return k, nil
}

// hasServerProfile looks for the filters that every version of Kubo's "server" profile has.
func (k kuboSwarm) hasServerProfile() bool {
	return !slices.ContainsFunc([]string{"/ip4/10.0.0.0/ipcidr/8", "/ip4/172.16.0.0/ipcidr/12", "/ip4/192.168.0.0/ipcidr/16"}, func(r string) bool {
		return !slices.Contains(k.Addresses.NoAnnounce, r) || !slices.Contains(k.Swarm.AddrFilters, r)
	})
}

func (k kuboSwarm) usesDefaultRouters() bool {
	return slices.Contains(k.Routing.DelegatedRouters, "auto") && !isOff(k.AutoConf.Enabled) &&
		slices.Contains([]string{"", "default", "auto", "autoclient"}, k.Routing.Type)
}

func isOff(flag *bool) bool { return flag != nil && !*flag }

// carrySwarm converts k into settings. It must follow carryNetwork.
func (a *Result) carrySwarm(k kuboSwarm) {
	setAppended := func(c *config.Config, v string) { c.IPFSNetwork.AppendAnnounce = []string{v} }
	a.setList("ipfs.append_announce", a.valid(k.Addresses.AppendAnnounce, setAppended))
	server := k.hasServerProfile()
	if server {
		a.Settings["ipfs.filter_private"] = true
	}
	if slices.ContainsFunc(k.Addresses.NoAnnounce, func(r string) bool { return !server || !slices.Contains(k.Swarm.AddrFilters, r) }) {
		a.Notes = append(a.Notes, "not carried over: Addresses.NoAnnounce: set ipfs.filter_private, or list the addresses to announce in ipfs.announce")
	}
	if k.Swarm.DisableNatPortMap {
		a.Settings["ipfs.port_mapping"] = false
	}
	// ipfs.kubo_defaults must not turn on what was off in Kubo, even if the peer becomes public only later.
	if _, own := a.Settings["ipfs.delegated_routers"]; !own && !k.usesDefaultRouters() {
		a.Settings["ipfs.delegated_routers"] = []string{}
	}
	if isOff(k.HTTPRetrieval.Enabled) {
		a.Settings["ipfs.http_retrieval"] = false
	}
}
