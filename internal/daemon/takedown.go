package daemon

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/takedown"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

func (d *Daemon) takedownOperations() []operation.Binding {
	inspector := content.Inspector{Node: d.node, Network: d.opts.Config.GatewayFetch, Scratch: d.scratch, Decoders: make(chan struct{}, 1),
		Peers: func(root cid.Cid) contract.Reading { return belowRoot(d.blockSources(), root).NewSession() }}
	return takedown.New(takedown.Deps{Pinset: d.state, Content: inspector, Rules: denyrules.NewStore(d.records()),
		Resolve: d.resolveReported, Gateways: d.undeniableHosts, Wall: d.now}).Bindings()
}

// resolveReported resolves a name as the gateway does, but also if it is denied or offline.
func (d *Daemon) resolveReported(ctx context.Context, name string) (target api.Path, owner string, err error) {
	if owned, err := d.nameDirectory().Lookup(name); err == nil {
		return cmp.Or(owned.Complete, owned.Path), owned.Namespace, nil
	}
	names, ok := d.node.(interface {
		nameNode
		content.NameResolver
	})
	if !ok {
		return "", "", api.Errorf(api.CodeUnsupported, "this peer's IPFS node cannot resolve names")
	}
	if target, err = d.follows.Sites().Target(ctx, name, names.LookupTXT); target == "" && err == nil {
		target, err = names.ResolveName(ctx, strings.TrimPrefix(name, "/ipns/"))
	}
	return target, "", err
}

// undeniableHosts returns the host names that the settings give the cluster's gateways.
func (d *Daemon) undeniableHosts() []string {
	hosts := slices.Clone(d.opts.Config.GatewayDomains)
	for _, text := range d.settings.Combined().Config.GatewayURLs {
		if u, err := url.Parse(text); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}
