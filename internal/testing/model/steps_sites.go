package model

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// sites is the model of names and follows.
type sites struct {
	names     map[claimID]string // the target of each owned name, by its claims' namespace and key; "" if it is not known
	feed      struct{ name, target string }
	followers map[string]bool // the namespaces that follow the feed
	removed   map[string]bool // those that have removed a name, whose saved targets then belong to no name
}

func newSites() sites {
	return sites{names: map[claimID]string{}, followers: map[string]bool{}, removed: map[string]bool{}}
}

// siteKinds are the steps that keep the versions of something.
func siteKinds() []kind {
	drawName := func(g generator, s *Step) { s.Name = oneOf(g.rng, "prod", "stage") }
	hasName := func(r *run, s Step) bool { _, exists := r.sites.names[s.nameID()]; return exists }
	return []kind{
		{name: "sync", feature: syncs, weight: 10, routes: []string{"POST /sync/versions", "POST /sync/versions/{cid}", "POST /sync/retire"},
			draw: func(g generator, s *Step) {
				drawName(g, s)
				s.Count, s.Max = oneOf(g.rng, 1, 1, 2), oneOf(g.rng, 1, 2, 2, 3)
				s.Min = s.Max
			}, possible: maySync, perform: (*run).sync},
		{name: "publish", feature: names, weight: 6, routes: []string{"POST /owned-names/{label}", "POST /owned-names/{label}/publish"}, draw: drawName,
			// The default namespace cannot be removed, so the pins of its names would outlast the run.
			possible: func(r *run, s Step) bool { return s.Namespace != api.DefaultNamespace && r.covers(s.Item) }, perform: (*run).publish},
		{name: "remove name", feature: names, weight: 1, routes: []string{"DELETE /owned-names/{label}"}, draw: drawName,
			possible: hasName, perform: (*run).removeName},
		{name: "files cp", feature: files, weight: 5, routes: []string{"proxy POST /api/v0/files/cp"},
			draw: drawFiles, possible: mayCopy, perform: (*run).copyFile},
		{name: "files rm", feature: files, weight: 2, routes: []string{"proxy POST /api/v0/files/rm"}, perform: (*run).removeFile,
			draw: drawFiles,
			possible: func(r *run, s Step) bool {
				_, exists := r.claims[s.fileID()]
				_, live := r.peer(s.Peer)
				return exists && live
			}},
	}
}

// maySync is false for an unchanged version, which brings no blocks, if its own code cannot reach the minimum.
func maySync(r *run, s Step) bool {
	return !r.claims[claimID{namespace: s.Namespace, item: s.Item, key: bySync + s.Name}].stored() || !r.minimumNeedsPeers(s)
}

// sync does what 'cluster-ctl sync' does with a scanned directory.
func (r *run) sync(s Step) {
	options, req := r.prepare(s)
	options.Name, req.key = s.Name, bySync+s.Name
	versions := r.ids(func(id claimID, _ claim) bool {
		return id.namespace == s.Namespace && id.key == req.key && !id.trashed && id != req.claimID
	})
	slices.SortFunc(versions, func(a, b claimID) int { return cmp.Compare(r.claims[b].serial, r.claims[a].serial) })
	before, existed := r.claims[req.claimID]
	if !r.writeClaim(&req, func(ctx context.Context) error { return r.storeVersion(ctx, s, options, &req, versions) }) {
		return
	}
	if existed && !before.doubt && (len(versions) == 0 || r.claims[versions[0]].serial < before.serial) { // the newest version keeps its time
		r.update(func(id claimID, _ claim) bool { return id == req.claimID }, func(c *claim) { c.serial = before.serial })
	}
	r.write(func(ctx context.Context) error {
		return ignore(r.rest(s).SyncRetire(ctx, api.SyncRetention{Name: s.Name, Keep: s.Count, Newest: r.pool[s.Item].cid()}))
	}, func() {
		most, least := 1, 1 // versions that are newer, and count as kept
		for _, id := range versions {
			c := r.claims[id]
			switch {
			case least >= s.Count:
				r.replace(id, req.claimID, r.began)
			case most >= s.Count:
				r.maybe(func() { r.replace(id, req.claimID, r.began) })
			}
			if most++; c.stored() && c.source == complete && r.losses == 0 && !r.shaken {
				least++
			}
		}
	})
}

// storeVersion promotes a version that the cluster has, or uploads the blocks that the previous one lacks.
func (r *run) storeVersion(ctx context.Context, s Step, options api.PinOptions, req *request, versions []claimID) error {
	isComplete := func(id claimID) bool { c := r.claims[id]; return c.stored() && c.source == complete && !c.direct }
	content := r.pool[s.Item].blocks
	if req.stores = 0; isComplete(req.claimID) {
		return r.rest(s).SyncPromote(ctx, api.SyncPin{Options: options}, r.pool[s.Item].cid())
	}
	if len(versions) > 0 && isComplete(versions[0]) && r.losses == 0 { // omitted blocks are trusted
		base := r.pool[versions[0].item]
		options.PinUpdate = base.cid()
		content = append(content[:1:1], slices.DeleteFunc(slices.Clone(content[1:]), func(b blocks.Block) bool { return hasBlock(base.blocks, b.Cid()) })...)
	}
	root, err := r.rest(s).SyncUpload(ctx, api.SyncPin{Options: options}, bytes.NewReader(CAR(content)))
	return r.accept(req, root, err)
}

// checkListedByName checks that the name of a sync finds its version, whatever else pins the item.
func (r *run) checkListedByName(id claimID) {
	pins := ask(r, func(ctx context.Context) ([]api.Pin, error) {
		return collect(r.reader(id.namespace).Allocations(ctx, api.PinFilter{Name: id.key[len(bySync):]}))
	})
	if !(listing{pins: pins}).has(r.pool[id.item].cid(), false, false) {
		r.fail(Unpinned, id, "%s is not listed under its name", id)
	}
}

func (s Step) nameID() claimID { return claimID{namespace: s.Namespace, key: byName + s.Name} }

// createName creates a name unless it exists, and returns it.
func (r *run) createName(s Step) api.OwnedName {
	return ask(r, func(ctx context.Context) (api.OwnedName, error) {
		name, err := r.rest(s).CreateOwnedName(ctx, s.Name)
		if api.CodeOf(err) == api.CodeConflict {
			return r.reader(s.Namespace).OwnedName(ctx, s.Name)
		}
		return name, err
	})
}

func (r *run) path(item string) api.Path { return api.Path("/ipfs/" + r.pool[item].cid().String()) }

func (r *run) publish(s Step) {
	r.createName(s)
	_, req := r.prepare(s)
	req.key, req.want.protected, req.want.inherits, req.force = s.nameID().key, true, true, true
	before := r.sites.names[s.nameID()]
	r.sites.names[s.nameID()] = before
	accepted := r.write(func(ctx context.Context) error {
		return ignore(r.rest(s).PublishOwnedName(ctx, api.NamePublish{Label: s.Name, NameTarget: api.NameTarget{Path: r.path(s.Item)}}))
	}, func() {
		r.record(req)
		r.releaseTargets(s, s.Item)
		r.sites.names[s.nameID()] = ""
	})
	if accepted {
		r.sites.names[s.nameID()] = s.Item
	}
}

// releaseTargets ends the promise for all targets of a name but one. They stay until their records expire.
func (r *run) releaseTargets(s Step, except string) {
	r.update(func(id claimID, _ claim) bool {
		return id.namespace == s.Namespace && id.key == s.nameID().key && id.item != except
	},
		func(c *claim) { c.doubt = true })
}

func (r *run) removeName(s Step) {
	r.sites.removed[s.Namespace] = true
	r.write(func(ctx context.Context) error { return r.rest(s).RemoveOwnedName(ctx, s.Name) }, func() {
		r.releaseTargets(s, "")
		delete(r.sites.names, s.nameID())
		for _, id := range r.ids(func(id claimID, _ claim) bool { return id.namespace == s.Namespace && id.key == s.nameID().key }) {
			removed := id // a new name may get the label
			removed.key += fmt.Sprint(" removed ", s.Seed)
			r.claims[removed] = r.claims[id]
			delete(r.claims, id)
		}
	})
}

// checkNames checks that each name has the target that its owner chose, and that the gateways serve it.
func (r *run) checkNames() *Failure {
	for _, id := range r.ids(func(id claimID, c claim) bool { return id.is(byName) && c.stored() }) {
		if r.sites.names[claimID{namespace: id.namespace, key: id.key}] != id.item || r.isDenied(r.pool[id.item].blocks) {
			continue
		}
		name := ask(r, func(ctx context.Context) (api.OwnedName, error) {
			return r.reader(id.namespace).OwnedName(ctx, id.key[len(byName):])
		})
		if name.Path != r.path(id.item) {
			r.fail(WrongBytes, id, "the name of %s points to %s", id, name.Path)
		}
		var served []byte
		err := attempt(func(ctx context.Context) (err error) {
			served, err = Gateway(ctx, r.endpoint(), name.Name+"?format=raw")
			return err
		})
		if err != nil || !bytes.Equal(served, r.pool[id.item].root.RawData()) {
			return r.failure(Unreadable, id, "a gateway does not serve %s under its name: %v", id, err)
		}
	}
	return nil
}

func (s Step) fileID() claimID {
	return claimID{namespace: api.DefaultNamespace, item: s.Item, key: fmt.Sprint(byFiles, s.Peer)}
}

// drawFiles prefers the MFS that may go back in time.
func drawFiles(g generator, s *Step) {
	if s.Namespace, s.By = api.DefaultNamespace, operator; g.copied != nil {
		s.Peer = g.copied.of.Number
	}
}

func mayCopy(r *run, s Step) bool {
	_, live := r.peer(s.Peer)
	return live && r.covers(s.Item) && !r.isDenied(r.pool[s.Item].blocks) && !r.exists(func(id claimID, c claim) bool {
		return id == s.fileID() || id.key == s.fileID().key && !c.stored()
	})
}

func (r *run) copyFile(s Step) {
	p, _ := r.peer(s.Peer)
	_, req := r.prepare(s)
	req.claimID, req.calm = s.fileID(), false
	r.once(func(ctx context.Context) error {
		return ignore(r.ipfs(ctx, r.driver.Endpoint(p), s, "files/cp", url.Values{"arg": {string(r.path(s.Item)), "/" + s.Item}}, nil))
	}, func() {
		req.want.copied = r.now()
		r.record(req)
	})
}

// treeDelay is how long the new directory of an MFS write may be only on its own peer.
const treeDelay = 2 * time.Second

// loseNewTree records that a peer is lost with the only copy of the directory that it has just written.
func (m *promises) loseNewTree(p Peer) {
	key := Step{Peer: p.Number}.fileID().key
	m.update(func(id claimID, c claim) bool { return id.key == key && m.now().Sub(c.copied) < treeDelay }, func(c *claim) { c.source = nowhere })
}

func (r *run) removeFile(s Step) {
	p, _ := r.peer(s.Peer)
	r.write(func(ctx context.Context) error {
		return ignore(r.ipfs(ctx, r.driver.Endpoint(p), s, "files/rm", url.Values{"arg": {"/" + s.Item}, "force": {"true"}}, nil))
	}, func() { delete(r.claims, s.fileID()) })
	time.Sleep(time.Second)
}

// removeFiles removes entries from a peer's MFS, if it has them. It changes no claim.
func (r *run) removeFiles(p Peer, names ...string) {
	for _, name := range names {
		r.insist(func(ctx context.Context) error {
			return ignore(r.ipfs(ctx, r.driver.Endpoint(p), Step{}, "files/rm", url.Values{"arg": {"/" + name}, "force": {"true"}}, nil))
		})
	}
}
