package model

import (
	"context"
	"maps"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// finish checks every promise, empties the cluster, and restores each snapshot into it.
func (r *run) finish() {
	r.checkDenied()
	r.allowAll()
	r.audit(true)
	r.removeEverything()
	r.dead = slices.DeleteFunc(r.dead, func(p Peer) bool { return len(r.saved.snapshots) > 0 && r.remove(p, true) })
	for _, name := range slices.Sorted(maps.Keys(r.saved.snapshots)) {
		r.step, r.began = Step{Kind: "last restore", Name: name}, r.now()
		r.notef("%s", describe(r.step))
		r.restore(Step{Name: name})
		r.setUp()
		r.allowAll()
		r.settle()
		r.await(r.checkSettings)
		for _, id := range r.ids(isStored) {
			r.read(id)
		}
		r.removeEverything()
	}
}

func (r *run) allowAll() {
	for _, item := range slices.Sorted(maps.Keys(r.denied)) {
		r.allow(Step{Item: item})
	}
}

// removeEverything removes all that keeps content, and expects empty disks.
func (r *run) removeEverything() {
	r.step = Step{Kind: "removal of everything"}
	r.notef("%s", r.step.Kind)
	clear(r.offered)
	clear(r.sites.names)
	clear(r.sites.followers)
	r.offer()
	for _, namespace := range ask(r, func(ctx context.Context) ([]api.Namespace, error) { return collect(r.reader("").Namespaces(ctx)) }) {
		if namespace.Name != api.DefaultNamespace {
			r.removeNamespace(namespace.Name)
		}
	}
	r.setTrash(Step{Namespace: api.DefaultNamespace})
	for _, follow := range ask(r, func(ctx context.Context) ([]api.Follow, error) { return collect(r.reader("").Follows(ctx)) }) {
		r.insist(func(ctx context.Context) error { return absent(r.admin("").RemoveFollow(ctx, follow.Name, false)) })
	}
	for _, p := range r.live {
		if r.has(files) {
			r.removeFiles(p, r.Items...)
		}
	}
	r.checkTrees()
	r.saved.trees = nil
	clear(r.claims)
	clear(r.unpinned)
	r.await(func() *Failure {
		r.unpinDefault()
		r.removeNodePins()
		return r.checkEmpty()
	})
	r.result.Reached[checkPrefix+"empty disks"]++
}

func (r *run) unpinDefault() {
	l := r.list(api.DefaultNamespace)
	for _, pin := range l.pins {
		_, _ = r.send(func(ctx context.Context) error { // checkEmpty reports what stays
			return absent(ignore(r.admin("").UnpinPath(ctx, pin.Cid.String(), client.UnpinOptions{Force: true})))
		})
	}
	if len(l.entries) > 0 {
		r.insist(func(ctx context.Context) error {
			return ignore(r.admin("").PurgeTrash(ctx, api.TrashSelection{All: true}))
		})
	}
}

// maxEmptyPackBytes is what the pack files of a peer without blocks may take, for their headers.
const maxEmptyPackBytes = 1 << 10

func (r *run) checkEmpty() *Failure {
	collected := r.gcEverywhere()
	for _, p := range r.live {
		stored := ask(r, func(ctx context.Context) ([]cid.Cid, error) { return r.driver.Stored(ctx, p) })
		if len(stored) > 0 {
			pins := ask(r, func(ctx context.Context) ([]api.Pin, error) {
				return collect(r.admin(api.AllNamespaces).Allocations(ctx, api.PinFilter{Types: []api.PinType{api.TypeAll}}))
			})
			return r.failure(Surplus, claimID{}, "peer%d still has %d blocks, such as %s, with %d pins left: %.600s %s", p.Number, len(stored), stored[0],
				len(pins), describePins(pins), collected.PeerMap[p.ID.String()].Error)
		}
		for _, of := range ask(r, func(ctx context.Context) ([]api.PeerDisks, error) {
			return r.admin("").Disks(ctx, api.DiskRequest{Peer: p.ID})
		}) {
			for _, disk := range of.Disks {
				if disk.State == api.DiskOK && disk.PackBytes > maxEmptyPackBytes {
					return r.failure(Surplus, claimID{}, "peer%d has no blocks, and %d bytes of packs in %s", p.Number, disk.PackBytes, disk.Path)
				}
			}
		}
	}
	return nil
}

func describePins(pins []api.Pin) (text string) {
	for _, pin := range pins {
		text += pin.Cid.String() + " " + pin.Namespace + " " + pin.Name + " " + pin.ShardOf + "; "
	}
	return text
}
