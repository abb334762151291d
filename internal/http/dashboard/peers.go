package dashboard

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// peerRow is a peer with its disk figures, which are 0 if unknown.
type peerRow struct {
	api.ID
	Name           string
	Used, Capacity uint64
}

func (p peerRow) URL() string { return "/ui/peers/" + p.ID.ID.String() }

// listPeers returns the peers sorted by name.
func (v *request) listPeers(ctx context.Context) ([]peerRow, error) {
	ids, _, err := collect(v.client.Peers(ctx), 0, math.MaxInt)
	rows := make([]peerRow, len(ids))
	for i, id := range ids {
		id.Alerts = slices.DeleteFunc(id.Alerts, api.RaisedByLeader) // they concern the cluster, and are on the overview
		rows[i] = peerRow{ID: id, Name: cmp.Or(id.PeerName, shorten(id.ID.String()))}
		if id.RepoBytes != nil && id.FreeBytes != nil {
			rows[i].Used, rows[i].Capacity = *id.RepoBytes, *id.RepoBytes+*id.FreeBytes
		}
	}
	slices.SortFunc(rows, func(a, b peerRow) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID.ID, b.ID.ID)) })
	return rows, err
}

// findPeer returns the peer that the URL names, and the others.
func (v *request) findPeer(ctx context.Context) (found peerRow, others []peerRow, err error) {
	all, err := v.listPeers(ctx)
	if err != nil {
		return found, nil, err
	}
	at := slices.IndexFunc(all, func(p peerRow) bool { return p.ID.ID.String() == v.r.PathValue("peer") })
	if at < 0 {
		return found, nil, api.Errorf(api.CodeNotFound, "the cluster has no peer with this ID; it may have been removed")
	}
	found = all[at]
	return found, slices.Delete(all, at, at+1), nil
}

// zone sums up the peers that have one value of the tag "zone".
type zone struct {
	Name           string
	Peers, Up      uint64
	Used, Capacity uint64
}

// zonesOf returns the zones sorted by name, or none if no peer has that tag.
func zonesOf(peers []peerRow) (zones []zone) {
	for _, p := range peers {
		at, found := slices.BinarySearchFunc(zones, p.Tags["zone"], func(z zone, name string) int { return cmp.Compare(z.Name, name) })
		if !found {
			zones = slices.Insert(zones, at, zone{Name: p.Tags["zone"]})
		}
		z := &zones[at]
		z.Peers, z.Used, z.Capacity = z.Peers+1, z.Used+p.Used, z.Capacity+p.Capacity
		if p.State == api.PeerUp {
			z.Up++
		}
	}
	if len(zones) == 1 && zones[0].Name == "" {
		return nil
	}
	return zones
}

type peersData struct {
	Peers     []peerRow
	Zones     []zone
	Window    part[*api.Maintenance] // of the entire cluster; nil if there is none
	Rebalance part[api.Rebalance]
}

func (v *request) peers() error {
	ctx, cancel := v.context()
	defer cancel()
	var data peersData
	var parts sync.WaitGroup
	data.Window.load(ctx, &parts, func(ctx context.Context) (*api.Maintenance, error) {
		windows, err := v.client.Maintain(ctx, api.MaintenanceRequest{})
		if at := slices.IndexFunc(windows, func(m api.Maintenance) bool { return m.On && m.Peer == "" }); at >= 0 {
			return &windows[at], nil
		}
		return nil, err
	})
	data.Rebalance.load(ctx, &parts, func(ctx context.Context) (api.Rebalance, error) {
		return v.client.Rebalance(ctx, api.RebalanceRequest{})
	})
	peers, err := v.listPeers(ctx)
	if parts.Wait(); err != nil {
		return err
	}
	data.Peers, data.Zones = peers, zonesOf(peers)
	return render(v, view{Template: "peers", Title: "Peers", Section: "peers", Live: true, Address: "/ui/peers"}, data)
}

type peerData struct {
	Peer    peerRow
	Pins    part[uint64]
	Drain   part[api.Drain]
	Removal part[[]string] // once the peer is drained
	Alerts  part[[]api.Alert]
	Disks   part[[]api.Disk]
}

func (v *request) peer() error {
	ctx, cancel := v.context()
	defer cancel()
	p, _, err := v.findPeer(ctx)
	if err != nil {
		return err
	}
	data := peerData{Peer: p}
	var parts sync.WaitGroup
	data.Pins.load(ctx, &parts, func(ctx context.Context) (uint64, error) { return v.countPinsOf(ctx, p) })
	data.Drain.load(ctx, &parts, func(ctx context.Context) (api.Drain, error) {
		return v.client.Drain(ctx, api.DrainRequest{Peer: p.ID.ID})
	})
	data.Alerts.load(ctx, &parts, func(ctx context.Context) ([]api.Alert, error) {
		alerts, err := v.client.Alerts(ctx)
		return slices.DeleteFunc(alerts, func(a api.Alert) bool { return a.Peer != p.ID.ID || a.Tenant || api.RaisedByLeader(a.Name) }), err
	})
	data.Disks.load(ctx, &parts, func(ctx context.Context) ([]api.Disk, error) {
		peers, err := v.client.Disks(ctx, api.DiskRequest{Peer: p.ID.ID})
		if len(peers) == 0 {
			return nil, err
		}
		return peers[0].Disks, err
	})
	parts.Wait()
	if data.Drain.Value.Done {
		data.Removal.load(ctx, &parts, func(ctx context.Context) ([]string, error) { return v.client.RemovalWarnings(ctx, p.ID.ID) })
		parts.Wait()
	}
	return render(v, view{Template: "peer", Title: clip(p.Name), Section: "peers", Live: true, Address: p.URL()}, data)
}

func (v *request) countPinsOf(ctx context.Context, p peerRow) (uint64, error) {
	return v.client.Count(ctx, api.PinFilter{Peer: p.ID.ID, Namespace: api.AllNamespaces})
}

// maintain begins or ends the maintenance of a peer, or of the cluster if the URL names none.
func (v *request) maintain() (err error) {
	ctx, cancel := v.context()
	defer cancel()
	order, back, notice := api.MaintenanceRequest{End: true}, "/ui/peers", "maintenance-end"
	if v.field("action") != "end" {
		order, notice = api.MaintenanceRequest{Begin: true}, "maintenance"
		if order.For, err = syntax.Duration(v.field("for")); err != nil {
			return api.Errorf(api.CodeInvalid, "invalid duration: %w", err)
		}
	}
	if text := v.r.PathValue("peer"); text != "" {
		if order.Peer, err = api.DecodePeer(text); err != nil {
			return api.Errorf(api.CodeInvalid, "invalid peer ID: %w", err)
		}
		back += "/" + order.Peer.String()
	}
	if _, err := v.client.Maintain(ctx, order); err != nil {
		return err
	}
	return v.redirect(back, notice)
}
