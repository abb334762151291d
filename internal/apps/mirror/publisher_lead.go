package mirror

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
	registry "github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
)

const (
	tick          = time.Second     // changes within this time share one update
	scanInterval  = 5 * time.Second // between looks for publications that were stored as claims
	retryInterval = 10 * time.Second
	indexTimeout  = 10 * time.Minute

	// Followers keep a record available until it expires, so a long lifetime lets the name outlive the publisher.
	recordLifetime = 30 * 24 * time.Hour
	recordTTL      = time.Minute
	renewInterval  = time.Hour
	// A node that has just started may have no DHT peers, and then stores a record only locally without an error.
	firstRenewal  = time.Minute
	putTimeout    = time.Minute
	lookupTimeout = 10 * time.Second
)

// Lead keeps every publication current until ctx is cancelled.
func (p *Publisher) Lead(ctx context.Context) {
	var workers sync.WaitGroup
	defer workers.Wait()
	var running sync.Map // by namespace
	for p.names == nil || p.Cluster.Barrier(ctx) != nil {
		if !backoff.Sleep(ctx, tick) {
			return
		}
	}
	start := func(namespace string) {
		if _, busy := running.LoadOrStore(namespace, true); !busy {
			workers.Go(func() {
				defer running.Delete(namespace)
				p.maintain(api.WithCaller(ctx, api.Caller{Namespace: namespace, User: "(publisher)"}), namespace)
			})
		}
	}
	for _, namespace := range p.Pinset.Namespaces() {
		if p.Pinset.HasClaims() && p.hasIndexes(ctx, namespace.Name) { // the last leader may have left them behind
			start(namespace.Name)
		}
	}
	for range p.records.Changes(ctx, scanInterval) {
		keys, err := p.records.Keys(ctx, api.AllNamespaces)
		registry.Report(ctx, err)
		for _, key := range keys {
			start(key.Namespace)
		}
	}
}

func (p *Publisher) hasIndexes(ctx context.Context, namespace string) bool {
	for range p.Pinset.NewestClaims(ctx, api.PinFilter{Namespace: namespace, Meta: map[string]string{metaIndex: p.indexes(namespace).key}, Limit: 1}) {
		return true
	}
	return false
}

// A worker maintains one publication.
type worker struct {
	*Publisher
	namespace  string
	builder    *builder
	incomplete *watch.Subscription // for the builder
	announced  api.Cid             // the root in the last IPNS record
	importAt   time.Time           // when to try again to store a derived key
	renewAt    time.Time
	repeatAt   time.Time // when the node has had time to find peers; zero before the first record
}

// maintain keeps a publication current while it exists, and then unpins its indexes.
func (p *Publisher) maintain(ctx context.Context, namespace string) {
	incomplete := p.Watcher.Subscribe(watch.Options{Partial: true})
	defer incomplete.Close()
	var w *worker
	var created time.Time
	for pause := time.Duration(0); backoff.Sleep(ctx, pause); {
		publication, revision, err := p.load(namespace)
		if _, exists := p.Pinset.Namespace(namespace); !exists {
			return
		}
		switch pause = tick; {
		case err != nil:
		case revision == 0:
			w, err = nil, p.indexes(namespace).removeExcept(ctx)
			if _, revision, _ = p.load(namespace); err == nil && revision == 0 {
				return
			}
		default:
			if w == nil || !created.Equal(publication.Created) {
				w, created = &worker{Publisher: p, namespace: namespace, incomplete: incomplete}, publication.Created
			}
			err = w.report(ctx, w.publish(ctx, publication))
		}
		if err != nil && ctx.Err() == nil {
			p.Logger.Warn("cannot update a published pinset; retrying", "namespace", namespace, "err", err)
			if code := api.CodeOf(err); code != api.CodeOverQuota && code != api.CodeForbidden { // these are the tenant's to solve
				registry.Report(ctx, fmt.Errorf("publish namespace %s: %w", namespace, err))
			}
			pause = retryInterval
		}
	}
}

// change stores a change to the publication, unless it has been removed.
func (w *worker) change(ctx context.Context, edit func(*api.Publication)) (api.Publication, error) {
	before, revision, err := w.load(w.namespace)
	if err != nil || revision == 0 {
		return api.Publication{}, err
	}
	after := before
	if edit(&after); after == before {
		return after, nil
	}
	return after, w.store(ctx, after, revision)
}

// report shows the outcome of an update in the publication, and returns it.
func (w *worker) report(ctx context.Context, outcome error) error {
	_, err := w.change(ctx, func(p *api.Publication) {
		if p.LastError = ""; outcome != nil {
			p.LastError = fmt.Sprintf("%.500s", serverpath.Hide(outcome.Error()))
		}
	})
	if outcome != nil {
		return outcome
	}
	return err
}

// publish brings the index and the IPNS record up to date. The record is renewed even if the index cannot be.
func (w *worker) publish(ctx context.Context, publication api.Publication) error {
	if w.builder == nil || w.builder.base != publication.Root.Cid { // an import can change the root
		w.builder = &builder{Deps: w.Deps, namespace: w.namespace, base: publication.Root.Cid, incomplete: w.incomplete}
	}
	if publication.Root != w.announced { // an update would unpin the index to which the name still points
		if err := w.report(ctx, w.announce(ctx)); err != nil { // the update can take minutes after a restore
			return err
		}
	}
	err := w.builder.update(ctx, func(index pinindex.Index) error { return w.commit(ctx, publication.Root.Cid, index) })
	if failed := w.announce(ctx); err == nil {
		err = failed
	}
	return err
}

// commit makes an index the current one, once a peer has pinned all of it. The previous index stays for
// the followers that are reading it, and it replaces all earlier ones.
func (w *worker) commit(ctx context.Context, previous cid.Cid, index pinindex.Index) error {
	indexes := w.indexes(w.namespace)
	if w.builder.rebuilding { // lost indexes serve no follower, and take up the quota
		if err := indexes.removeLost(ctx, index.Root); err != nil {
			return err
		}
	}
	if err := indexes.retireExcept(ctx, previous, index.Root); err != nil {
		return err
	}
	if err := indexes.putIndex(ctx, index.Root, previous, api.PinOptions{Name: "published pinset"}); err != nil {
		return fmt.Errorf("pin the index: %w", err)
	}
	if w.builder.rebuilding {
		w.Logger.Info("rebuilt the unreadable index of a published pinset", "namespace", w.namespace, "cid", index.Root)
		// The same pins give the same root, whose holders have failed. After an error they retry later by themselves.
		_, _ = w.Cluster.Recover(ctx, api.NewCid(index.Root), false)
	}
	waiting, cancel := context.WithTimeout(ctx, indexTimeout)
	defer cancel()
	hasCopy := func(u watch.Update) (bool, error) { return u.Copies().HasCopy(), nil }
	if _, err := w.Watcher.Wait(waiting, w.namespace, api.NewCid(index.Root), hasCopy); err != nil {
		return fmt.Errorf("no peer has pinned the index; see 'cluster-ctl status %s'", index.Root)
	}
	_, err := w.change(ctx, func(p *api.Publication) {
		if p.Root.Cid == index.Root {
			return
		}
		// The clock keeps the sequence rising if the publication is removed and created again, or restored.
		now := w.Wall().UTC()
		p.Root, p.Sequence, p.Updated = api.NewCid(index.Root), max(p.Sequence+1, uint64(now.UnixMilli())), now.Truncate(time.Second)
		p.Pins, p.Bytes = index.Totals().Entries, index.Totals().Bytes
	})
	return err
}

// sign signs and sends the record of a derived key, if the root has changed or the record is due for renewal. It
// signs only a stored root and sequence, so two leaders never give one sequence different roots.
func (w *worker) sign(ctx context.Context, key crypto.PrivKey, publication api.Publication) error {
	now := w.Wall()
	if walltime.Misdated(w.renewAt.Add(-renewInterval), now) {
		w.renewAt, w.repeatAt = time.Time{}, time.Time{}
	}
	if !publication.Root.Defined() || publication.Root == w.announced && now.Before(w.renewAt) {
		return nil
	}
	record, err := ipnsrecord.Sign(key, api.Path("/ipfs/"+publication.Root.String()), publication.Sequence, now.Add(recordLifetime), recordTTL)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, putTimeout)
	defer cancel()
	if err = w.names.PutNameRecord(ctx, publication.Name, record); err != nil || !w.announced.Defined() {
		err = cmp.Or(w.readBack(ctx, publication), err)
	}
	if err != nil {
		return fmt.Errorf("publish the IPNS record: %w", err)
	}
	if w.repeatAt.IsZero() {
		w.repeatAt = now.Add(firstRenewal)
	}
	if w.announced, w.renewAt = publication.Root, now.Add(renewInterval); now.Before(w.repeatAt) {
		w.renewAt = w.repeatAt
	}
	return nil
}

// readBack fails if a record with another root supersedes the publication's, as one signed before a
// restore or under a wrong clock can. It then raises the sequence for the next attempt.
func (w *worker) readBack(ctx context.Context, publication api.Publication) error {
	bounded, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	data, _ := w.names.NameRecord(bounded, publication.Name) // an absent record fails verification
	found, err := ipnsrecord.Verify(publication.Name, data)
	if err != nil || found.Sequence < publication.Sequence ||
		found.Sequence == publication.Sequence && found.Value == api.Path("/ipfs/"+publication.Root.String()) {
		return nil
	}
	_, err = w.change(ctx, func(p *api.Publication) { p.Sequence = max(p.Sequence, found.Sequence+1) })
	return cmp.Or(err, fmt.Errorf("an earlier record, for %s, has the sequence %d; continuing after it", found.Value, found.Sequence))
}
