package importer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// add counts a shard of the layout.
func (l *savedLayout) add(shard backup.Entry) error {
	code := cmp.Or(shard.Pin.Stripe, &api.Stripe{}).Erasure
	if l.shards++; l.shards == 1 && code != "" {
		l.code, l.holders = code, map[peer.ID]bool{}
	}
	if code != l.code {
		return api.Errorf(api.CodeInvalid, "line %d: shard %s has another erasure code than the rest of its layout; remove the line", shard.Line, shard.Pin.Cid)
	}
	if code != "" {
		for _, id := range shard.Pin.Allocations {
			l.holders[id] = true
		}
	}
	return nil
}

// suits reports whether a pin with a code, which may be empty, can use the saved shards.
func (l *savedLayout) suits(code api.Erasure) bool {
	return l.code == code && !l.foreign && (code == "" || l.shards%uint64(code.Width()) == 0)
}

// changesErasure reports whether an import changes the erasure settings of a namespace. It never removes a code.
func changesErasure(now, saved backup.Namespace) bool {
	return saved.Erasure != "" && (saved.Erasure != now.Erasure || saved.ErasureMinSize != now.ErasureMinSize)
}

// changesAllowed reports whether an import changes the codes that a namespace may ask for. A line without them leaves them.
func changesAllowed(now, saved backup.Namespace) bool {
	return saved.ErasureAllowed != "" && saved.ErasureAllowed != cmp.Or(now.ErasureAllowed, api.AnyErasure)
}

// planStripes checks that the cluster knows erasure codes, and warns if it lacks peers for them.
func (i *Importer) planStripes(current TenantsResult) error {
	hasCode := func(n backup.Namespace) bool { return n.Erasure != "" }
	if current.CommandVersion < api.ErasureSince && (i.widest != "" || slices.ContainsFunc(i.tenants.Namespaces, hasCode)) {
		return api.Errorf(api.CodeUnsupported, "erasure codes need command version %d; "+
			"upgrade all peers and turn off cluster.hold_version", api.ErasureSince)
	}
	limitsCodes := func(n backup.Namespace) bool { return n.ErasureAllowed != "" }
	if current.CommandVersion < api.PromisesSince && slices.ContainsFunc(i.tenants.Namespaces, limitsCodes) {
		return api.Errorf(api.CodeUnsupported, "the setting erasure-allowed of a namespace needs command version %d; "+
			"upgrade all peers and turn off cluster.hold_version", api.PromisesSince)
	}
	i.recordsForms = current.CommandVersion >= api.PromisesSince
	peers := len(current.Members)
	if i.Snapshot { // a restore chooses new holders
		peers -= current.Draining
	}
	if peers < i.widest.Width() {
		effect := "such pins stay degraded or incomplete until the peers that held them join; " +
			"if those are gone, add peers, unpin them, and import again"
		if i.Snapshot {
			effect = "such pins get a narrower code or replicated shards; add peers (draining ones do not count)"
		}
		fmt.Fprintf(i.Log, "warning: erasure code %s needs %d peers, but the cluster has %d; %s\n", i.widest, i.widest.Width(), peers, effect)
	}
	if i.Into == "" {
		i.findHolders(current.Members)
	}
	return nil
}

// findHolders marks the layouts of another cluster, whose parity no peer could supply, and warns of absent holders.
func (i *Importer) findHolders(members []peer.ID) {
	foreign, absent := 0, map[string]bool{}
	for _, layout := range i.layouts {
		if layout.code == "" || !layout.root.Defined() {
			continue
		}
		if len(members) >= layout.code.Width() && !slices.ContainsFunc(members, func(id peer.ID) bool { return layout.holders[id] }) {
			layout.foreign = true
			foreign++
			continue
		}
		for id := range layout.holders {
			if !slices.Contains(members, id) {
				absent[id.String()] = true
			}
		}
	}
	if foreign > 0 {
		fmt.Fprintf(i.Log, "no peer of this cluster held the stripes of %d pins; those that are new fetch their content again\n", foreign)
	}
	if len(absent) > 0 {
		fmt.Fprintf(i.Log, "warning: shards of stripes stay allocated to %d peers that are not members, until these join or the shards are rebuilt: %s\n",
			len(absent), listNames(slices.Sorted(maps.Keys(absent))))
	}
}
