package adder

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/adderseam"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
)

// quota checks an add against its namespace's quota as known on this peer, so that an upload that
// cannot be pinned stops early. The replicated state machine has the final say when the pin is
// applied. A nil quota allows everything.
type quota struct {
	deps      Deps
	reader    adderseam.ConsistentReader // may be nil
	namespace string
	pins      bool // the add pins its roots
	car       bool // the upload may have blocks that its roots do not need

	yielding atomic.Uint64 // pins that the leader would evict for this add
}

// quotaOf returns the quota of the caller, or nil if the add is not charged to a namespace.
func (a *Adder) quotaOf(ctx context.Context, params api.AddParams) *quota {
	namespace := api.CallerOf(ctx).In()
	if a.deps.Namespace == nil || namespace == api.DefaultNamespace || params.OnlyHash {
		return nil
	}
	return &quota{deps: a.deps, reader: a.cluster.reader, namespace: namespace, pins: !params.NoPin, car: params.Format == "car"}
}

// check fails with api.CodeOverQuota unless the namespace can take that many more bytes and roots.
func (q *quota) check(ctx context.Context, bytes uint64, roots int) error {
	if q == nil {
		return nil
	}
	err := q.checkReplica(ctx, bytes, roots)
	if err == nil || q.reader == nil {
		return err
	}
	// This peer's state may be stale and lack the unpin or new quota that made room. Catch up and check again.
	if _, err := q.reader.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
		return api.Errorf(api.CodeOf(err), "read the quota of namespace %s: %w", q.namespace, err)
	}
	return q.checkReplica(ctx, bytes, roots)
}

func (q *quota) checkReplica(ctx context.Context, bytes uint64, roots int) error {
	n, ok := q.deps.Namespace(q.namespace)
	if !ok {
		return api.Errorf(api.CodeNotFound, "namespace %s does not exist; create it with 'cluster-ctl namespace create'", q.namespace)
	}
	if err := q.countYielding(ctx, n, uint64(roots)); err != nil {
		return err
	}
	if q.pins && n.Quota.MaxPins > 0 && n.Usage.Pins+uint64(roots) > n.Quota.MaxPins+q.yielding.Load() {
		return api.Errorf(api.CodeOverQuota, "namespace %s has %d of its %d pins, and the upload needs %d more; "+
			"nothing was pinned: unpin something, or have max-pins raised", n.Name, n.Usage.Pins, n.Quota.MaxPins, roots)
	}
	left, limited := n.BytesLeft()
	if !limited {
		return nil
	}
	var reserved uint64
	if q.deps.Reserved != nil {
		reserved = q.deps.Reserved(ctx)
	}
	if left -= min(left, reserved); bytes <= left {
		return nil
	}
	used := fmt.Sprintf("%s of %s are used", formatBytes(n.Usage.Bytes), formatBytes(n.Quota.MaxBytes))
	if reserved > 0 {
		used += fmt.Sprintf(", and unfinished resumable uploads reserve %s", formatBytes(reserved))
	}
	if n.Trash.Bytes > 0 {
		used += fmt.Sprintf(", %s of them by the trash, which 'cluster-ctl trash purge' empties", formatBytes(n.Trash.Bytes))
	}
	return api.Errorf(api.CodeOverQuota, "the upload needs at least %s, but namespace %s has %s left: %s; "+
		"nothing was pinned: unpin something, or have max-bytes raised", formatBytes(bytes), n.Name, formatBytes(left), used)
}

// countYielding updates q.yielding if the roots do not fit with its last value, so that few blocks cost a listing.
func (q *quota) countYielding(ctx context.Context, n api.Namespace, roots uint64) error {
	if !q.pins || q.deps.Peer.Pinset == nil || n.Quota.MaxPins == 0 || n.Usage.Pins+roots <= n.Quota.MaxPins+q.yielding.Load() {
		return nil
	}
	targets, err := held.EarlierTargets(ctx, q.deps.Peer.Pinset, n.Name)
	if err != nil {
		return err
	}
	waiting, err := held.WaitingVersions(q.deps.Peer.Pinset, n)
	q.yielding.Store(uint64(len(targets)) + waiting)
	return err
}

// formatBytes formats a size as "1.5 KiB (1536 bytes)", since the sizes in a quota error are often close.
func formatBytes(n uint64) string {
	if n < 1024 {
		return fmt.Sprintf("%d bytes", n)
	}
	return fmt.Sprintf("%s (%d bytes)", humanize.IBytes(n), n)
}
