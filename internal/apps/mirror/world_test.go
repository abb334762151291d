package mirror

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
)

// world is a cluster with one namespace and its network. A pin is complete at once, unless its content is
// missing or exceeds its max-size.
type world struct {
	mu       sync.Mutex
	claims   map[api.ClaimID]api.Claim
	changes  []api.Change // the change at log index i is changes[i-1]
	blocks   map[cid.Cid][]byte
	sizeOf   map[cid.Cid]uint64
	missing  map[cid.Cid]bool
	record   api.NameRecord
	signed   []byte // the encoding of record
	failFrom int    // the number of changes from which writes fail; 0 means never
	scans    int
	audit    []api.AuditRecord
	owned    fakeNames
	records  records.Table // set by the first leader

	second   map[cid.Cid]api.PinInfoShort // the status on a second peer
	maxBytes uint64                       // the namespace's quota
	maxPins  uint64
	listings atomic.Int64 // status queries that name no pins
	refusal  error        // if set, the result of pinning an entry
}

func newWorld() *world {
	return &world{claims: map[api.ClaimID]api.Claim{}, blocks: map[cid.Cid][]byte{}, sizeOf: map[cid.Cid]uint64{}, missing: map[cid.Cid]bool{}}
}

func (w *world) deps() Deps {
	return Deps{Cluster: w, Pinset: w, Records: w.records, Node: w, Watcher: watch.Over(w, w.statusOf),
		Wall: time.Now, Logger: slog.New(slog.DiscardHandler)}
}

func (w *world) lock() (unlock func()) {
	w.mu.Lock()
	return w.mu.Unlock
}

// content returns the CID of new content of the given size.
func (w *world) content(size uint64) cid.Cid {
	defer w.lock()()
	c := blocks.NewBlock(fmt.Append(nil, len(w.sizeOf))).Cid()
	w.sizeOf[c] = size
	return c
}

func (w *world) write(c api.Cid, change func()) (api.PinResult, error) {
	defer w.lock()()
	if w.failFrom > 0 && len(w.changes) >= w.failFrom {
		return api.PinResult{}, api.Errorf(api.CodeNoLeader, "no leader")
	}
	change()
	w.changes = append(w.changes, api.Change{Index: uint64(len(w.changes) + 1), Cid: c})
	return api.PinResult{}, nil
}

func (w *world) Pin(_ context.Context, req api.PinRequest) (api.PinResult, error) {
	id := api.ClaimID{Cid: req.Cid, Key: req.Claim}
	if w.refusal != nil && req.Options.Metadata[metaEntry] != "" {
		return api.PinResult{}, w.refusal
	}
	return w.write(req.Cid, func() {
		created := cmp.Or(w.claims[id].Created, time.Unix(int64(len(w.changes)), 0))
		w.claims[id] = api.Claim{Namespace: api.DefaultNamespace, ID: id, Options: req.Options, Bytes: w.sizeOf[req.Cid.Cid], Created: created}
	})
}

func (w *world) Unpin(_ context.Context, req api.UnpinRequest) (api.PinResult, error) {
	if req.After != nil { // the cluster is held below api.FallbackSince
		return api.PinResult{}, api.Errorf(api.CodeUnsupported, "the command version is too low")
	}
	return w.write(req.Cid, func() { delete(w.claims, api.ClaimID{Cid: req.Cid, Key: *req.Claim}) })
}

// where returns the claims that match, newest first.
func (w *world) where(match func(api.Claim) bool) (found []api.Claim) {
	defer w.lock()()
	for _, claim := range w.claims {
		if match(claim) {
			found = append(found, claim)
		}
	}
	slices.SortFunc(found, func(a, b api.Claim) int { return b.Created.Compare(a.Created) })
	return found
}

// each yields what convert returns for the claims that match.
func each[T any](w *world, match func(api.Claim) bool, convert func(api.Claim) T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for _, claim := range w.where(match) {
			if !yield(convert(claim), nil) {
				return
			}
		}
	}
}

// status needs the lock.
func (w *world) status(claim api.Claim) api.PinInfoShort {
	c := claim.ID.Cid.Cid
	switch limit := uint64(claim.Options.MaxSize); {
	case w.missing[c]:
		return api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonNoProviders}
	case limit > 0 && w.sizeOf[c] > limit:
		return api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonTooLarge}
	}
	return api.PinInfoShort{Status: api.StatusPinned, Bytes: w.sizeOf[c]}
}

func (w *world) StatusAll(_ context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	if len(q.Cids) == 0 {
		w.listings.Add(1)
	}
	replicas := func(claim api.Claim) map[string]api.PinInfoShort {
		all := map[string]api.PinInfoShort{"peer": w.status(claim)}
		if status, exists := w.second[claim.ID.Cid.Cid]; exists {
			all["second"] = status
		}
		maps.DeleteFunc(all, func(_ string, replica api.PinInfoShort) bool { return !replica.Status.Match(q.Filter) })
		return all
	}
	return each(w, func(claim api.Claim) bool {
		return slices.Contains(q.Cids, claim.ID.Cid) || len(q.Cids) == 0 && len(replicas(claim)) > 0
	}, func(claim api.Claim) api.GlobalPinInfo {
		defer w.lock()()
		return api.GlobalPinInfo{Cid: claim.ID.Cid, PeerMap: replicas(claim)}
	})
}

func (w *world) Status(ctx context.Context, c api.Cid, _ bool) (api.GlobalPinInfo, error) {
	for info, err := range w.StatusAll(ctx, api.StatusQuery{Cids: []api.Cid{c}}) {
		return info, err
	}
	return api.GlobalPinInfo{Cid: c}, nil
}

func (w *world) Sizes(context.Context, api.PinFilter) iter.Seq2[api.SizedPin, error] {
	w.scans++
	return each(w, func(api.Claim) bool { return true }, func(claim api.Claim) api.SizedPin {
		defer w.lock()()
		pin := api.SizedPin{Pin: api.Pin{Cid: claim.ID.Cid, PinOptions: claim.Options}}
		if status := w.status(claim); status.Status == api.StatusPinned {
			pin.Bytes = &status.Bytes
		}
		return pin
	})
}

func (w *world) NewestClaims(_ context.Context, filter api.PinFilter) iter.Seq2[api.Claim, error] {
	return each(w, func(claim api.Claim) bool { return filter.Selects(api.Pin{PinOptions: claim.Options}) },
		func(claim api.Claim) api.Claim { return claim })
}

func (w *world) ClaimsOf(_ string, c cid.Cid) ([]api.Claim, error) {
	return w.where(func(claim api.Claim) bool { return claim.ID.Cid.Cid == c }), nil
}

func (w *world) Get(c cid.Cid) (api.Pin, bool, error) {
	claims, _ := w.ClaimsOf("", c)
	if len(claims) == 0 {
		return api.Pin{}, false, nil
	}
	return api.Pin{Cid: api.NewCid(c), PinOptions: claims[0].Options, Revision: 1}, true, nil
}

func (w *world) View(_ string, c cid.Cid) (api.Pin, bool, error) { return w.Get(c) }
func (w *world) Barrier(context.Context) error                   { return nil }
func (w *world) HasClaims() bool                                 { return true }
func (w *world) Lease(context.Context) (func(), error)           { return func() {}, nil }
func (w *world) Namespaces() []api.Namespace                     { return []api.Namespace{{Name: api.DefaultNamespace}} }

func (w *world) Namespace(name string) (api.Namespace, bool) {
	namespace := api.Namespace{Name: name, Quota: api.Quota{MaxBytes: w.maxBytes, MaxPins: w.maxPins}}
	for _, claim := range w.where(func(api.Claim) bool { return true }) {
		namespace.Usage.Bytes += claim.Bytes
		namespace.Usage.Pins++
	}
	return namespace, name == api.DefaultNamespace
}

func (w *world) Applied() uint64 {
	defer w.lock()()
	return uint64(len(w.changes))
}

func (w *world) NamespaceChanges(_ string, since uint64, _ int) ([]api.Change, error) {
	defer w.lock()()
	return slices.Clone(w.changes[since:]), nil
}

func (w *world) SomeChanges(since uint64, enough int) ([]api.Change, error) {
	return w.NamespaceChanges("", since, enough)
}

func (w *world) statusOf(ctx context.Context, pins []api.Pin, _ api.StatusQuery) (infos []api.GlobalPinInfo) {
	for _, pin := range pins {
		info, _ := w.Status(ctx, pin.Cid, false)
		infos = append(infos, info)
	}
	return infos
}

func (w *world) Block(_ context.Context, c cid.Cid) ([]byte, error) {
	defer w.lock()()
	if data, found := w.blocks[c]; found {
		return data, nil
	}
	return nil, api.ErrNotFound
}

func (w *world) PutBlocks(_ context.Context, batch []blocks.Block) error {
	defer w.lock()()
	for _, block := range batch {
		w.blocks[block.Cid()] = block.RawData()
	}
	return nil
}

func (w *world) PutNameRecord(_ context.Context, name string, data []byte) (err error) {
	defer w.lock()()
	record, err := ipnsrecord.Verify(name, data)
	if record.Sequence >= w.record.Sequence { // the network ignores an outdated record without an error
		w.record, w.signed = record, data
	}
	return err
}

func (w *world) NameRecord(context.Context, string) ([]byte, error) {
	defer w.lock()()
	return w.signed, nil
}

func (w *world) Recover(_ context.Context, c api.Cid, _ bool) (api.GlobalPinInfo, error) {
	defer w.lock()()
	if w.blocks[c.Cid] != nil {
		delete(w.missing, c.Cid)
	}
	return api.GlobalPinInfo{}, nil
}

func (w *world) Audit(context.Context, api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
	return func(yield func(api.AuditRecord, error) bool) {
		for _, record := range w.audit {
			if !yield(record, nil) {
				return
			}
		}
	}
}
