package model

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"filippo.io/age"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// saved is the model of exports and content backups.
type saved struct {
	exports   map[string]savedState
	snapshots map[string]savedState
	target    target.Target
	key       *age.HybridIdentity
	trees     []api.Cid // the MFS trees that have come back as pins
}

// savedState is an export or a snapshot, with the claims at its time.
type savedState struct {
	claims    map[claimID]claim
	followers map[string]bool
	export    []byte
	snapshot  api.BackupSnapshot
	foreign   bool            // one of its namespaces has been created again, so the cluster refuses it as another customer's
	complete  map[string]bool // the items whose recursive claims the snapshot calls complete
}

func newSaved() saved {
	return saved{exports: map[string]savedState{}, snapshots: map[string]savedState{}, target: target.Directory(vfs.NewMem(), "/backup"),
		key: must(age.GenerateHybridIdentity())}
}

// savingKinds are the steps that save the cluster's state, and put an old one into the live cluster.
func savingKinds() []kind {
	drawName := func(g generator, s *Step) { clusterWide(g, s); s.Name = oneOf(g.rng, "first", "first", "second") }
	drawChoice := func(g generator, s *Step) { // see reverts
		drawName(g, s)
		s.Protect = g.chance(40)
		s.Force = !s.Protect && g.chance(50)
	}
	hasClaims := func(r *run, _ Step) bool { return len(r.claims) > 0 }
	return []kind{
		{name: "export", feature: exports, weight: 3, draw: drawName, perform: (*run).export,
			possible: func(r *run, s Step) bool { return hasClaims(r, s) && r.saved.exports[s.Name].export == nil }},
		{name: "import", feature: exports, weight: 5, draw: drawChoice, perform: (*run).importExport,
			possible: func(r *run, s Step) bool {
				return r.saved.exports[s.Name].export != nil && !r.saved.exports[s.Name].foreign
			}},
		{name: "backup", feature: backups, weight: 3, routes: []string{"POST /backup/pinset", "POST /backup/blocks"}, draw: drawName, perform: (*run).backup,
			possible: func(r *run, s Step) bool { return hasClaims(r, s) && r.saved.snapshots[s.Name].claims == nil }},
		{name: "restore", feature: backups, weight: 4, routes: []string{"POST /restore/check", "POST /restore/records", "POST /restore/content"},
			draw: drawChoice, perform: (*run).restore, possible: func(r *run, s Step) bool {
				return r.saved.snapshots[s.Name].claims != nil && !r.saved.snapshots[s.Name].foreign
			}},
		{name: "restore withdrawn", feature: backups, weight: 1, perform: (*run).restoreWithdrawn,
			routes: []string{"POST /backup/secrets", "POST /restore/secrets", "POST /publications", "DELETE /publications",
				"POST /webhooks", "DELETE /webhooks/{webhook}"},
			draw: func(g generator, s *Step) { clusterWide(g, s); s.Name = oneOf(g.rng, "name", "publication", "webhook") }},
		{name: "prune", feature: backups, weight: 1, draw: clusterWide, perform: (*run).prune,
			possible: func(r *run, _ Step) bool { return len(r.saved.snapshots) > 1 }},
	}
}

// state returns the claims that something which is saved now may have, or must have.
func (r *run) state() map[claimID]claim {
	r.expire(r.now())
	claims := maps.Clone(r.claims)
	maps.DeleteFunc(claims, func(id claimID, _ claim) bool { return id.is(byFiles) })
	return claims
}

func (r *run) export(s Step) {
	r.awaitLeader()
	export := ask(r, func(ctx context.Context) ([]byte, error) { return r.driver.Export(ctx, oneOf(r.rng, r.live...)) })
	r.saved.exports[s.Name] = savedState{claims: r.state(), followers: maps.Clone(r.sites.followers), export: export}
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) importExport(s Step) {
	before, trees := r.settings(), r.trees()
	state := r.withKeptVersions(s, r.saved.exports[s.Name])
	var err error
	revive := func() { r.revive(state, true) }
	if !r.write(func(ctx context.Context) error {
		err = r.driver.Import(ctx, oneOf(r.rng, r.live...), state.export, s.reverts())
		return err
	}, revive) && errors.Is(err, ErrPartial) { // only some of its pins were refused
		r.maybe(revive)
	}
	r.adoptSettings()
	r.checkOnlyAdds(s, before)
	r.promiseTrees(trees)
}

// revive records that saved claims are back. With overwrite, existing ones may get their saved options.
func (r *run) revive(state savedState, overwrite bool) {
	r.expire(r.now())
	r.preserveKept(state)
	next := map[claimID]claim{}
	for id, c := range state.claims {
		live, exists := r.claims[id]
		c.zoned, c.doubt = false, c.doubt || !c.until.IsZero() && r.now().Add(expiryMargin).After(c.until)
		managed := id.is(byName) || id.is(byFollow)
		c.doubt = c.doubt || managed || c.replaced || r.denied[id.item]
		r.mixForms(id, &c)
		switch r.link(id, &c); {
		case !exists && r.isLost(id.item):
			c.source, c.lost = nowhere, true
		case !exists:
		case live.doubt:
			c = either(c, live)
		case live.direct && !c.direct && !c.doubt && state.complete[id.item]: // the content could not be restored otherwise
			live.direct, live.source, live.spare = false, c.source, min(c.spare, live.survives)
			c.until = later(c.until, live.until)
			live.until = c.until
			c = either(c, live)
		case overwrite, live.direct && (!c.direct || c.loose):
			stays := c.successor == claimID{} && !managed
			if overwrite && !r.step.Force { // it loses neither time nor depth
				stays, c.until, c.loose, c.direct = true, live.until, c.loose || c.direct != live.direct, c.direct && live.direct
			}
			c.deepened = live.direct && !c.direct && c.source == nowhere
			if c = either(c, live); stays || managed {
				c.doubt, c.source, c.spare = false, live.source, min(live.spare, c.survives)
			}
		default:
			c = live
		}
		if exists && !live.doubt && id.is(bySync) { // a version that is there keeps its place
			c.serial = live.serial
		}
		next[id] = c
	}
	for _, id := range slices.SortedFunc(maps.Keys(next), compareIDs) {
		if r.put(id, next[id]); next[id].doubt || overwrite {
			c := next[id]
			c.doubt = true
			r.discardUnlessKept(id, c)
		}
	}
	r.update(func(id claimID, _ claim) bool { return id.trashed && r.exists(pinsOf(id.namespace, id.item)) }, func(c *claim) { c.replaced = true })
}

// discardUnlessKept allows for an entry of the trash that a revived claim may become.
func (r *run) discardUnlessKept(id claimID, c claim) {
	if _, exists := r.claims[id.inTrash(true)]; !exists {
		r.discard(id, c, r.now(), true)
	}
}

// adoptSettings reads what an import or a restore may have brought back beside claims.
func (r *run) adoptSettings() {
	for _, rule := range ask(r, func(ctx context.Context) ([]api.DenyRule, error) { return collect(r.reader("").DenyRules(ctx)) }) {
		r.markDenied(r.pool.named(rule.Cid))
	}
	for _, name := range r.Namespaces {
		namespace := ask(r, func(ctx context.Context) (api.Namespace, error) { return r.reader("").Namespace(ctx, name) })
		r.changeTrash(name, time.Duration(namespace.Trash.RetentionSeconds)*time.Second)
		if len(ask(r, func(ctx context.Context) ([]api.Follow, error) { return collect(r.reader(name).Follows(ctx)) })) > 0 {
			r.sites.followers[name] = true
			r.adoptKept(name, r.Items...)
			r.mayFollow(name)
		}
	}
}

func (r *run) openArchive(ctx context.Context) (*archive.Archive, error) {
	return r.openTarget(ctx, r.saved.target)
}

func (s saved) withSecrets() archive.BackupOptions {
	return archive.BackupOptions{Recipients: []string{s.key.Recipient().String()}}
}

func (r *run) openTarget(ctx context.Context, t target.Target) (*archive.Archive, error) {
	return archive.Open(ctx, t, archive.Options{Cache: r.options.TempDir, Create: true, Now: r.now})
}

// backup repeats the run, as the manual advises, until it has all that is stored.
func (r *run) backup(s Step) {
	state, repeated := savedState{followers: maps.Clone(r.sites.followers)}, false
	r.await(func() *Failure {
		if repeated {
			r.heal()
		}
		repeated = true
		state.snapshot = ask(r, func(ctx context.Context) (api.BackupSnapshot, error) {
			backups, err := r.openArchive(ctx)
			if err != nil {
				return api.BackupSnapshot{}, err
			}
			return backups.Backup(ctx, r.admin(api.AllNamespaces), r.saved.withSecrets())
		})
		if state.claims = r.state(); state.snapshot.Stale {
			return r.failure(Unrestored, claimID{}, "the snapshot is stale")
		}
		return r.checkSnapshot(&state)
	})
	r.saved.snapshots[s.Name] = state
	r.result.Reached[stepPrefix+s.Kind]++
}

// checkSnapshot checks that a snapshot lists the promised claims, and calls the stored ones complete.
func (r *run) checkSnapshot(state *savedState) *Failure {
	pins := ask(r, func(ctx context.Context) ([]archive.Pin, error) {
		backups, err := r.openArchive(ctx)
		if err != nil {
			return nil, err
		}
		return collect(backups.Pins(ctx, state.snapshot, false))
	})
	state.complete = map[string]bool{}
	for _, pin := range pins {
		if pin.Missing == nil && pin.MaxDepth != 0 {
			state.complete[r.pool.named(pin.Cid)] = true
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(state.claims), compareIDs) {
		c := state.claims[id]
		if c.stored() && c.source != outside && !slices.ContainsFunc(pins, func(pin archive.Pin) bool {
			return pin.Cid == r.pool[id.item].cid() && pin.Missing == nil && (c.direct || pin.MaxDepth != 0)
		}) {
			return r.failure(Unrestored, id, "the snapshot lacks %s", id)
		}
	}
	return nil
}

func (r *run) prune(s Step) {
	before := r.restorable()
	result := ask(r, func(ctx context.Context) (archive.PruneResult, error) {
		backups, err := r.openArchive(ctx)
		if err != nil {
			return archive.PruneResult{}, err
		}
		return backups.Prune(ctx, archive.PruneOptions{Keep: api.BackupRetention{Last: 1}, MaxUnused: new(uint(0))})
	})
	newest := slices.MaxFunc(slices.Collect(maps.Values(r.saved.snapshots)), func(a, b savedState) int { return a.snapshot.Time.Compare(b.snapshot.Time) })
	if slices.Contains(result.Removed, newest.snapshot.ID) {
		r.fail(Unrestored, claimID{}, "the prune has removed the newest snapshot")
	}
	r.checkStillRestorable(before, newest)
	maps.DeleteFunc(r.saved.snapshots, func(_ string, state savedState) bool { return slices.Contains(result.Removed, state.snapshot.ID) })
	r.result.Reached[stepPrefix+s.Kind]++
}

// restore puts a snapshot into the cluster as it is. It must bring back every complete claim, and remove nothing.
func (r *run) restore(s Step) {
	before, trees := r.settings(), r.trees()
	state := r.withKeptVersions(s, r.saved.snapshots[s.Name])
	var failures []api.RestoreFailure
	for range 2 { // the manual advises a second run once peers or space are back
		r.insist(func(ctx context.Context) (err error) {
			failures, err = r.sendSnapshot(ctx, r.saved.target, state.snapshot, choosing(s.reverts()))
			return err
		})
		r.notef("  failures: %+v", failures)
		if len(failures) == 0 || slices.ContainsFunc(failures, func(f api.RestoreFailure) bool { return f.Reason == api.CodeInvalid }) {
			break
		}
		r.heal()
		time.Sleep(15 * time.Second) // until the cluster knows which peers are up
	}
	r.revive(state, false)
	r.adoptSettings()
	r.checkOnlyAdds(s, before)
	r.promiseTrees(trees)
	for _, id := range slices.SortedFunc(maps.Keys(state.claims), compareIDs) {
		wasDirect, until := state.claims[id].direct, state.claims[id].until
		if id.is(byKeeping) && !id.trashed && r.sites.followers[id.namespace] { // see adoptKept
			id.key = byFollow
		}
		c := r.claims[id]
		if slices.ContainsFunc(failures, func(f api.RestoreFailure) bool { return f.Cid == r.pool[id.item].cid() }) {
			r.unsure[claimID{namespace: id.namespace, item: id.item}] = true // another variant may do better
		}
		if !state.complete[id.item] || r.denied[id.item] {
			i := slices.IndexFunc(failures, func(f api.RestoreFailure) bool { return f.Cid == r.pool[id.item].cid() })
			if i >= 0 && failures[i].Reason == api.CodeInvalid && !c.doubt && !r.denied[id.item] {
				r.fail(Unrestored, id, "%s is listed in the snapshot, and is refused: %s", id, failures[i].Message)
			}
			c.doubt = c.doubt || r.denied[id.item] && c.source != complete
			r.claims[id] = c
			continue
		}
		if i := slices.IndexFunc(failures, func(f api.RestoreFailure) bool { return f.Cid == r.pool[id.item].cid() }); i >= 0 && !c.doubt {
			r.fail(Unrestored, id, "%s is complete in the snapshot, and is not restored: %s", id, failures[i].Message)
		}
		// The restore skips expired pins, and trusts holders that report their copy as complete.
		expired := !until.IsZero() && r.now().After(until.Add(-expiryMargin))
		if c.source == nowhere && !r.unnoticed && !wasDirect && !expired {
			c.source, c.spare = linked, 0
			r.claims[id] = c
		}
	}
	r.result.Reached[stepPrefix+"restore"]++
}

func (r *run) sendSnapshot(ctx context.Context, from target.Target, snapshot api.BackupSnapshot, o restore.Options) (failures []api.RestoreFailure, _ error) {
	backups, err := r.openTarget(ctx, from)
	if err != nil {
		return nil, err
	}
	reader, err := backups.Read(ctx, snapshot)
	if err != nil {
		return nil, fmt.Errorf("open the snapshot: %w", err)
	}
	defer reader.Close()
	o.SkipTokens, o.Identities, o.WaitTimeout, o.Now = true, []age.Identity{r.saved.key}, time.Minute, r.now()
	o.Log, o.Failure = io.Discard, func(f api.RestoreFailure) { failures = append(failures, f) }
	_, err = restore.Run(ctx, reader, r.admin(api.AllNamespaces), o)
	if errors.Is(err, restore.ErrWaitTimeout) { // the checks wait longer
		err = nil
	}
	return failures, err
}
