package ipfsproxy

import (
	"bytes"
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fakeCluster is an in-memory Service.
type fakeCluster struct {
	resolve func(context.Context, api.Path) (api.Cid, error)
	fail    error // returned by Pin
	broken  error // returned by Allocations after the last pin
	stat    api.RepoStat
	gc      api.GlobalRepoGC

	below map[cid.Cid]api.Cid // indirectly pinned block -> its root
	stuck bool                // searches for other blocks hang

	missing bool // StatusAll reports no complete copies

	behind bool // pins are invisible until a consistent read

	mu       sync.Mutex
	pins     map[cid.Cid]api.Pin
	requests []api.PinRequest
	leases   int
}

func newFakeCluster() *fakeCluster { return &fakeCluster{pins: make(map[cid.Cid]api.Pin)} }

func (c *fakeCluster) Pin(_ context.Context, r api.PinRequest) (api.PinResult, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fail != nil {
		return api.PinResult{}, c.fail
	}
	c.requests = append(c.requests, r)
	pin := api.Pin{PinOptions: r.Options, Cid: r.Cid, Type: api.TypeData}
	c.pins[r.Cid.Cid] = pin
	return api.PinResult{Pin: pin}, nil
}

func (c *fakeCluster) Unpin(_ context.Context, r api.UnpinRequest) (api.PinResult, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	pin, ok := c.pins[r.Cid.Cid]
	if !ok {
		return api.PinResult{}, api.Errorf(api.CodeNotFound, "%s is not in the pinset", r.Cid)
	}
	delete(c.pins, r.Cid.Cid)
	return api.PinResult{Pin: pin}, nil
}

func (c *fakeCluster) Resolve(ctx context.Context, path api.Path) (api.Cid, error) {
	if c.resolve == nil {
		return api.Cid{}, api.Errorf(api.CodeInvalid, "%q is not a path", path)
	}
	return c.resolve(ctx, path)
}

func (c *fakeCluster) ReadAt(_ context.Context, at api.ReadPoint) (uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at.Consistent {
		c.behind = false
	}
	return 1, nil
}

func (c *fakeCluster) Allocation(_ context.Context, id api.Cid) (api.Pin, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	pin, ok := c.pins[id.Cid]
	if !ok || c.behind {
		return api.Pin{}, api.Errorf(api.CodeNotFound, "%s is not in the pinset", id)
	}
	return pin, nil
}

// Status reports every pin as pinned on this peer, except the missing ones.
func (c *fakeCluster) Status(_ context.Context, id api.Cid, _ bool) (api.GlobalPinInfo, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	short := api.PinInfoShort{Status: api.StatusPinned, Blocks: 1, Bytes: 6}
	if pin, ok := c.pins[id.Cid]; !ok {
		short.Status = api.StatusUnpinned
	} else if pin.Exceeded(short.Bytes) {
		short.Status, short.ErrorCode, short.Error = api.StatusPinError, api.CodeTooLarge, "pin exceeds its max-size"
	}
	return api.GlobalPinInfo{Cid: id, PeerMap: map[string]api.PinInfoShort{"self": short}}, nil
}

func (c *fakeCluster) Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error] {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.behind {
		return func(func(api.Pin, error) bool) {}
	}
	pins := slices.SortedFunc(maps.Values(c.pins), func(a, b api.Pin) int { return bytes.Compare(a.Cid.Bytes(), b.Cid.Bytes()) })
	return func(yield func(api.Pin, error) bool) {
		for _, pin := range pins {
			if !yield(pin, nil) {
				return
			}
		}
		if c.broken != nil {
			yield(api.Pin{}, c.broken)
		}
	}
}

func (c *fakeCluster) StatusAll(ctx context.Context, _ api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		for pin, err := range c.Allocations(ctx, api.PinFilter{}) {
			info, _ := c.Status(ctx, pin.Cid, false) // it never fails
			if c.missing {
				info.PeerMap = map[string]api.PinInfoShort{"one": {PeerName: "one", Status: api.StatusPinError, Error: "no blocks"}, "two": {Status: api.StatusRemote}}
			}
			if !yield(info, err) {
				return
			}
		}
	}
}

func (c *fakeCluster) Above(ctx context.Context, sought []api.Cid) ([]api.Cid, error) {
	roots := make([]api.Cid, len(sought))
	for i, one := range sought {
		roots[i] = c.below[one.Cid]
		if c.stuck && !roots[i].Defined() {
			<-ctx.Done()
			return nil, ctx.Err()
		}
	}
	return roots, nil
}

func (c *fakeCluster) Below(context.Context) iter.Seq2[api.Cid, error] {
	return func(yield func(api.Cid, error) bool) {
		for _, one := range slices.SortedFunc(maps.Keys(c.below), func(a, b cid.Cid) int { return bytes.Compare(a.Bytes(), b.Bytes()) }) {
			if !yield(api.NewCid(one), nil) {
				return
			}
		}
	}
}

func (c *fakeCluster) RepoStat(context.Context) (api.RepoStat, error) { return c.stat, nil }

func (c *fakeCluster) RepoSizes(context.Context) api.RepoStat { return c.stat }

func (c *fakeCluster) RepoGC(context.Context, bool) iter.Seq2[api.RepoGCStep, error] {
	return c.gc.Steps()
}

func (c *fakeCluster) lease(context.Context) (func(), error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leases++
	return func() { c.mu.Lock(); defer c.mu.Unlock(); c.leases-- }, nil
}

// Begin, Cancel and Finish replace pins immediately.
func (c *fakeCluster) Begin(_ context.Context, old api.Pin, _ api.Cid) api.Pin { return old }

func (c *fakeCluster) Cancel(context.Context, api.Pin) {}

func (c *fakeCluster) Finish(ctx context.Context, old api.Pin, _ api.Cid, _ time.Duration) string {
	if _, err := c.Unpin(ctx, api.UnpinRequest{Cid: old.Cid}); err != nil {
		return err.Error()
	}
	return ""
}
