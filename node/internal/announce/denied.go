package announce

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/denylist"
)

// withdrawInterval is how often all denied CIDs are withdrawn again. Kubo rebuilds its schedule at the start
// and for each cycle, which undoes a withdrawal that happens meanwhile.
const withdrawInterval = 10 * time.Minute

// Filter is a provider that announces no denied CID. Kubo inspects the type of its provider, so a Filter
// cannot replace it in an open node.
type Filter struct {
	kubonode.DHTProvider
	Denied *denylist.Lists // may be nil
}

// StartProviding announces the keys that are not denied, now and in the current cycle.
func (f Filter) StartProviding(force bool, keys ...multihash.Multihash) error {
	return f.DHTProvider.StartProviding(force, f.allowed(keys)...)
}

// ProvideOnce announces the keys that are not denied.
func (f Filter) ProvideOnce(keys ...multihash.Multihash) error {
	return f.DHTProvider.ProvideOnce(f.allowed(keys)...)
}

func (f Filter) allowed(keys []multihash.Multihash) []multihash.Multihash {
	if !f.Denied.Active() {
		return keys
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key multihash.Multihash) bool { return isDenied(f.Denied, cid.NewCidV1(cid.Raw, key)) })
}

// isDenied is false while the rules cannot be read, or a brief fault would empty an entire cycle.
func isDenied(lists *denylist.Lists, c cid.Cid) bool {
	denial, denied := errors.AsType[*denylist.Denial](lists.Block(c))
	return denied && denial.Status != http.StatusServiceUnavailable
}

// withdraw removes keys from the provider's queue and schedule. Kubo's legacy provider has no schedule.
func (f Filter) withdraw(keys []multihash.Multihash) error {
	if scheduler, ok := f.DHTProvider.(interface {
		StopProviding(...multihash.Multihash) error
	}); ok && len(keys) > 0 {
		return scheduler.StopProviding(keys...)
	}
	return nil
}

// Takedowns applies changes of the cluster's deny rules to the current cycle. The zero value is ready to use.
// It is not safe for concurrent use.
type Takedowns struct {
	changes   denylist.Changes
	withdrawn time.Time // when all denied CIDs were last withdrawn
}

// Update withdraws the CIDs that were denied since the last call, and announces those in store that are
// allowed again. If the node would not announce one of those otherwise, the next cycle drops it.
func (t *Takedowns) Update(ctx context.Context, provider Filter, store Blocks) error {
	denied, allowed, err := t.changes.Next(provider.Denied)
	if err != nil {
		return err
	}
	if time.Since(t.withdrawn) >= withdrawInterval {
		denied, t.withdrawn = t.changes.Denied(), time.Now()
	}
	allowed = slices.DeleteFunc(allowed, func(key multihash.Multihash) bool {
		c := cid.NewCidV1(cid.Raw, key)
		has, _ := store.Has(ctx, c)
		return !has || !Allowed(c)
	})
	if len(allowed) > 0 {
		err = provider.StartProviding(true, allowed...)
	}
	return errors.Join(err, provider.withdraw(denied))
}
