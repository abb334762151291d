package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/parse/listenaddr"
	"github.com/holdfast-ipfs/holdfast/node"
)

// Result describes a Kubo repository that a new peer can use in place.
type Result struct {
	Settings map[string]any // for service.json, by dotted key
	ID       string         // peer ID of the repository's IPFS node
	Pins     int            // number of pins that the repository already has
	Notes    []string       // why the peer is private, and which Kubo settings were not carried over
}

// Inspect reads the Kubo repository at path and returns the settings with which a peer takes it
// over. Even after an error, Kubo can still open the repository. lookup reads the environment,
// which decides where Kubo looks for denylists.
func Inspect(ctx context.Context, path string, lookup func(string) (string, bool)) (Result, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return Result{}, err
	}
	found, err := node.Inspect(ctx, path)
	if err != nil {
		return Result{}, err
	}
	out := Result{Settings: map[string]any{"ipfs.repo": path}, ID: found.ID.String(), Pins: found.Pins}
	out.setList("ipfs.swarm", out.withoutTLS(found.Listen))
	out.setList("ipfs.announce", found.Announce)
	out.carryNetwork(found.Network, found.Private)
	swarm, err := readSwarm(path)
	if err != nil {
		return Result{}, err
	}
	out.carrySwarm(swarm)
	return out, out.carryDenylists(kuboDenylistDirs(path, lookup))
}

// withoutTLS drops the listen addresses that need Kubo's AutoTLS. If there is no other, they stay and the
// peer refuses to start: the default would listen on all interfaces.
func (a *Result) withoutTLS(listen []string) (kept []string) {
	for _, text := range listen {
		if err := listenaddr.IPFS(text); errors.Is(err, listenaddr.ErrTLS) {
			a.Notes = append(a.Notes, "ipfs.swarm: "+err.Error())
		} else {
			kept = append(kept, text)
		}
	}
	if len(kept) == 0 {
		return listen
	}
	return kept
}

func (a *Result) setList(key string, values []string) {
	if len(values) > 0 {
		a.Settings[key] = values
	}
}

// carryNetwork converts Kubo's network configuration into settings.
func (a *Result) carryNetwork(found node.ExistingNetwork, hasSwarmKey bool) {
	bootstrap := a.valid(found.Bootstrap, func(c *config.Config, v string) { c.IPFSBootstrap = []string{v} })
	peering := a.valid(found.Peering, func(c *config.Config, v string) { c.IPFSPeering = []string{v} })
	switch {
	case !found.DefaultBootstrap:
		a.Settings["ipfs.bootstrap"] = bootstrap // set it even if empty, to override the default list
	case len(bootstrap) > 0:
		a.Settings["ipfs.bootstrap"] = append([]string{config.BootstrapAuto}, bootstrap...)
	}
	a.setList("ipfs.peering", peering)
	routers := a.valid(found.DelegatedRouters, func(c *config.Config, v string) { c.IPFSDelegatedRouters = []string{v} })
	a.setList("ipfs.delegated_routers", routers)
	resolvers := map[string]string{}
	setResolver := func(c *config.Config, v string) { c.IPFSDNSResolvers = map[string]string{v: found.DNSResolvers[v]} }
	for _, domain := range a.valid(slices.Sorted(maps.Keys(found.DNSResolvers)), setResolver) {
		resolvers[domain] = found.DNSResolvers[domain]
		a.Settings["ipfs.dns_resolvers"] = resolvers
	}
	if found.HTTPRetrieval {
		a.Settings["ipfs.http_retrieval"] = true
	}
	if len(found.NotPublic) > 0 {
		a.Settings["ipfs.public"] = false
		a.Notes = append(a.Notes, "the peer is private because "+strings.Join(found.NotPublic, ", and ")+
			". To join the public network and announce its pins there, set ipfs.public to true and check ipfs.bootstrap")
		if nodes := slices.Concat(bootstrap, peering); hasSwarmKey { // let these nodes connect: the swarm key still keeps others out
			a.setList("ipfs.admit", nodeIDs(nodes))
		} else if len(nodes) > 0 {
			a.Notes = append(a.Notes, "a private peer connects to its bootstrap and peering nodes only if ipfs.admit lists them; "+
				"they can then read all of its content")
		}
	}
	for _, text := range found.Ignored {
		a.Notes = append(a.Notes, "not carried over: "+text)
	}
}

// valid returns the values that are valid settings when set puts them in a default Config, and adds
// a note for each other one.
func (a *Result) valid(values []string, set func(*config.Config, string)) []string {
	out := []string{}
	for _, value := range values {
		c := config.New()
		set(&c, value)
		if err := errors.Join(c.Validate()...); err != nil {
			a.Notes = append(a.Notes, "not carried over: "+err.Error())
		} else {
			out = append(out, value)
		}
	}
	return out
}

// nodeIDs returns the distinct peer IDs in multiaddrs.
func nodeIDs(addresses []string) []string {
	var ids []string
	for _, text := range addresses {
		if info, err := peer.AddrInfoFromString(text); err == nil && !slices.Contains(ids, info.ID.String()) {
			ids = append(ids, info.ID.String())
		}
	}
	return ids
}

// DenylistDir is the directory of denylists in a Kubo repository.
const DenylistDir = "denylists"

// kuboDenylistDirs returns where Kubo reads denylists. Kubo obeys the first list that matches
// and a peer the last, so the order is the reverse of Kubo's.
func kuboDenylistDirs(repo string, lookup func(string) (string, bool)) []string {
	dirs := []string{filepath.Join(repo, DenylistDir), "/etc/ipfs/denylists"}
	home, _ := lookup("HOME")
	xdg, _ := lookup("XDG_CONFIG_HOME")
	if base := cmp.Or(xdg, filepath.Join(home, ".config")); filepath.IsAbs(base) {
		dirs = append(dirs, filepath.Join(base, "ipfs", "denylists"))
	}
	return dirs
}

// carryDenylists configures the directories that contain denylists. An unreadable list is an error,
// because the peer would otherwise serve content that Kubo blocked.
func (a *Result) carryDenylists(dirs []string) error {
	var used []string
	for _, dir := range dirs {
		files, err := denylist.Files(dir)
		if _, missing := os.Lstat(dir); errors.Is(missing, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read Kubo's denylists: %w", err)
		}
		if len(files) > 0 {
			used = append(used, dir)
		}
	}
	if _, err := denylist.Open(used, slog.New(slog.DiscardHandler)); err != nil {
		return fmt.Errorf("read Kubo's denylists: %w", err)
	}
	a.setList("ipfs.gateway_denylists", used)
	return nil
}
