package model

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// storeCopy is a copy of a peer's stores.
type storeCopy struct {
	of      Peer
	putBack func(Store)
}

// storeKinds are the steps in which a store of a peer goes back in time, or is absent for a while.
func storeKinds() []kind {
	drawFrom := func(choices ...Store) func(generator, *Step) {
		return func(g generator, s *Step) {
			clusterWide(g, s)
			if s.Name = string(oneOf(g.rng, choices...)); g.Disks > 0 && g.chance(35) {
				s.Name = string(LastDisk)
			}
		}
	}
	isLive := func(r *run, s Step) bool { _, live := r.peer(s.Peer); return live && r.hasStorage() }
	hasCopy := func(r *run) bool { return r.copied != nil && slices.Contains(r.live, r.copied.of) }
	return []kind{
		{name: "copy stores", feature: stores, weight: 12, draw: clusterWide, perform: (*run).copyStores,
			possible: func(r *run, s Step) bool { return isLive(r, s) && !hasCopy(r) }},
		{name: "put back", feature: stores, weight: 6, draw: drawFrom(Repository, Database), perform: (*run).putBack,
			possible: func(r *run, _ Step) bool { return hasCopy(r) && r.exists(isStored) && r.survives(1, false) }},
		{name: "absent store", feature: stores, weight: 2, perform: (*run).absentStore,
			draw: func(g generator, s *Step) {
				drawFrom(Database)(g, s)
				s.Count, s.Force = oneOf(g.rng, 0, 3, 3), g.chance(50)
			},
			possible: func(r *run, s Step) bool { return isLive(r, s) && r.taken(s.Kind) == 0 }},
	}
}

func (r *run) hasStorage() bool { _, has := r.driver.(Storage); return has }

func (r *run) storage() Storage { return r.machines().(Storage) }

func (r *run) copyStores(s Step) {
	p, _ := r.peer(s.Peer)
	r.copied = &storeCopy{p, r.storage().CopyStores(p)}
	r.result.Reached[stepPrefix+s.Kind]++
}

// whileStopped stops a peer cleanly for a change of its files.
func (r *run) whileStopped(p Peer, change func()) {
	r.heal()
	r.disturb()
	r.faulty = true
	r.machines().Stop(p)
	change()
	r.heal()
}

// putBack is one loss. If it takes the peer's MFS back, the files of the newer tree must outlast further writes.
func (r *run) putBack(s Step) {
	copied, tree := r.copied, ""
	r.copied = nil
	if r.heal(); r.has(files) && Store(s.Name) != LastDisk {
		if r.settle(); !slices.Contains(r.live, copied.of) { // it was draining
			return
		}
		tree = r.replicatedTree(copied.of)
	}
	r.loseNewTree(copied.of)
	r.whileStopped(copied.of, func() { copied.putBack(Store(s.Name)) })
	r.unnoticed = true
	r.lose(1, false)
	if tree != "" && tree != r.statTree(copied.of) {
		r.checkNewerTree(copied.of)
	}
	r.result.Reached[stepPrefix+s.Kind]++
}

// statTree returns the description of a peer's MFS root, which has its CID.
func (r *run) statTree(p Peer) string {
	return string(ask(r, func(ctx context.Context) ([]byte, error) {
		return r.ipfs(ctx, r.driver.Endpoint(p), Step{}, "files/stat", url.Values{"arg": {"/"}}, nil)
	}))
}

func filesOf(p Peer) func(claimID, claim) bool {
	return func(id claimID, _ claim) bool { return id.key == Step{Peer: p.Number}.fileID().key }
}

// replicatedTree is statTree, once the newest pin of a tree with only stored files has its copies.
func (r *run) replicatedTree(p Peer) string {
	time.Sleep(treeDelay)
	r.await(func() *Failure {
		if !r.exists(filesOf(p)) || r.exists(func(id claimID, c claim) bool { return filesOf(p)(id, c) && !c.stored() }) {
			return nil
		}
		trees := slices.DeleteFunc(r.trees(), func(pin api.Pin) bool { return !pin.IsFiles() || pin.Metadata[api.MetaFilesOf] != p.ID.String() })
		if len(trees) == 0 {
			trees = r.restoredAs(p)
		}
		if len(trees) == 0 {
			return r.failure(Unpinned, claimID{}, "the MFS of peer%d is not pinned", p.Number)
		}
		r.awaitCopies(api.DefaultNamespace, slices.MaxFunc(trees, func(a, b api.Pin) int { return a.Timestamp.Compare(b.Timestamp) }).Cid)
		return nil
	})
	return r.statTree(p)
}

// restoredAs returns the restored pins of a peer's present tree. Such a pin stays the user's, and stands for the peer's.
func (r *run) restoredAs(p Peer) []api.Pin {
	var stat struct{ Hash string }
	must(0, json.Unmarshal([]byte(r.statTree(p)), &stat))
	root := must(api.ParseCid(stat.Hash)).Hash()
	// The root of the pin is an inline directory with a link to the tree.
	return slices.DeleteFunc(r.trees(), func(pin api.Pin) bool { return pin.IsFiles() || !bytes.Contains(pin.Cid.Hash(), root) })
}

// checkNewerTree writes to an MFS that has gone back, and empties it. The newer tree stays as a pin of its own, which
// no step removes before the end.
func (r *run) checkNewerTree(p Peer) {
	newer := fmt.Sprint(byFiles, p.Number, " before ", r.step.Seed)
	r.notef("  the MFS of peer%d has gone back with %v", p.Number, r.ids(filesOf(p)))
	for _, id := range r.ids(filesOf(p)) {
		r.claims[claimID{namespace: id.namespace, item: id.item, key: newer}] = r.claims[id]
		delete(r.claims, id)
	}
	r.insist(func(ctx context.Context) error {
		query := url.Values{"arg": {"/later"}, "create": {"true"}}
		return ignore(r.ipfs(ctx, r.driver.Endpoint(p), Step{}, "files/write", query, fmt.Append(nil, "written in ", r.step.Seed)))
	})
	time.Sleep(oneOf(r.rng, 0, 5*time.Second))
	r.removeFiles(p, append(slices.Clone(r.Items), "later")...)
	time.Sleep(treeDelay)
	r.gc(r.step)
	for _, id := range r.ids(func(id claimID, c claim) bool { return id.key == newer && c.stored() }) {
		r.read(id)
	}
}

// absentStore runs a peer without one of its stores, or with Force with an older copy of it, and tries Count times to
// run a GC there once its pins have failed. That loses nothing, not even the only copy of a file beside garbage.
func (r *run) absentStore(s Step) {
	r.settle()
	p, live := r.peer(s.Peer)
	if !live {
		return
	}
	replace := func(store Store) { r.storage().EmptyStore(p, store) }
	if s.Force {
		replace = r.storage().CopyStores(p)
	}
	var lone, garbage []canary
	for range 3 {
		lone, garbage = append(lone, r.storeCanary(3, p)), append(garbage, r.storeCanary(3, p))
	}
	var putBack func(Store)
	r.whileStopped(p, func() {
		putBack = r.storage().CopyStores(p)
		replace(Store(s.Name))
	})
	r.unpinCanaries(garbage)
	clear(r.unpinned)
	for range s.Count {
		refusal := r.gcEverywhere().PeerMap[p.ID.String()].Error
		if r.notef("  GC: %s", refusal); refusal == "" || len(r.dead) > 0 { // it waits an hour for a dead peer
			break
		}
		time.Sleep(30 * time.Second)
	}
	r.whileStopped(p, func() { putBack(Store(s.Name)) })
	for _, c := range lone {
		r.readCanary(c)
	}
	r.removeCanaries()
	r.unnoticed = true // the store lacks what the peer has fetched meanwhile
	r.settle()
	r.result.Reached[stepPrefix+s.Kind]++
}

// removeNodePins removes the pins that an old database has brought back. The cluster leaves them to the operator.
func (r *run) removeNodePins() {
	if r.taken("put back")+r.taken("absent store") == 0 {
		return
	}
	for _, p := range r.live {
		admin := r.restAt(r.driver.Endpoint(p), Step{})
		for _, pin := range ask(r, func(ctx context.Context) ([]api.NodePin, error) { return collect(admin.NodePins(ctx)) }) {
			r.notef("  peer%d has a pin of its own: %s", p.Number, pin.Cid)
			r.insist(func(ctx context.Context) error { return absent(admin.RemoveNodePin(ctx, pin.Cid)) })
		}
	}
}
