package orbitdb

import (
	"context"
	"iter"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/orbitlog"
)

// memoryCluster is a Cluster of one namespace. A replaced pin goes at once.
type memoryCluster struct {
	mu        sync.Mutex
	pins      []api.Pin
	stuck     api.Cid // a pin that never completes
	stickNext bool    // the next pin becomes stuck
	beforePin func()  // runs once, before the next pin
}

func (c *memoryCluster) ReadAt(context.Context, api.ReadPoint) (uint64, error)  { return 0, nil }
func (c *memoryCluster) ClaimsEnabled() bool                                    { return true }
func (c *memoryCluster) ClaimsOn(context.Context, api.Cid) ([]api.Claim, error) { return nil, nil }

func (c *memoryCluster) find(id api.Cid) int {
	return slices.IndexFunc(c.pins, func(pin api.Pin) bool { return pin.Cid == id })
}

func (c *memoryCluster) Allocations(_ context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	c.mu.Lock()
	defer c.mu.Unlock()
	pins := slices.Clone(c.pins)
	return func(yield func(api.Pin, error) bool) {
		for _, pin := range pins {
			if filter.Selects(pin) && !yield(pin, nil) {
				return
			}
		}
	}
}

func (c *memoryCluster) Allocation(_ context.Context, id api.Cid) (api.Pin, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at := c.find(id); at >= 0 {
		return c.pins[at], nil
	}
	return api.Pin{}, api.ErrNotFound
}

func (c *memoryCluster) Status(_ context.Context, id api.Cid, _ bool) (api.GlobalPinInfo, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	holder := api.PinInfoShort{Status: api.StatusPinned}
	if id == c.stuck || c.find(id) < 0 {
		holder = api.PinInfoShort{Status: api.StatusPinError, Error: "the disk is full"}
	}
	return api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"holder": holder}}, nil
}

func (c *memoryCluster) Pin(_ context.Context, request api.PinRequest) (api.PinResult, error) {
	c.mu.Lock()
	hook := c.beforePin
	c.beforePin = nil
	c.mu.Unlock()
	if hook != nil {
		hook()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	pin := api.Pin{Cid: request.Cid, PinOptions: request.Options}
	if from := request.Options.PinUpdate; from.Defined() {
		if c.find(from) < 0 {
			return api.PinResult{}, api.ErrNotFound
		}
		pin.PinOptions = request.Options.Updating(c.pins[c.find(from)].PinOptions)
	}
	if at := c.find(pin.Cid); at >= 0 {
		c.pins = slices.Delete(c.pins, at, at+1)
	}
	if c.pins = append(c.pins, pin); c.stickNext {
		c.stuck, c.stickNext = pin.Cid, false
	}
	return api.PinResult{Pin: pin}, nil
}

func (c *memoryCluster) Unpin(_ context.Context, request api.UnpinRequest) (api.PinResult, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.find(request.Cid)
	if at < 0 || request.After != nil && c.find(request.After.Cid) < 0 {
		return api.PinResult{}, api.ErrNotFound
	}
	c.pins = slices.Delete(c.pins, at, at+1)
	return api.PinResult{}, nil
}

// pinned is a database with three entries, and the service that has pinned it.
type pinned struct {
	*Service
	cluster *memoryCluster
	log     *orbitlog.Log
	first   api.OrbitDB
}

func newPinned(t *testing.T) pinned {
	n, cluster := newMemoryNode(), &memoryCluster{}
	p := pinned{cluster: cluster, log: n.store().Database("notes", "keyvalue", "*"),
		Service: New(Deps{Cluster: cluster, Node: n, Namespace: func(string) (api.Namespace, bool) { return api.Namespace{}, false }})}
	var err error
	if p.first, err = p.add(t, p.log.Fill(ann, 3)); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p pinned) manifest() api.Cid { return api.NewCid(mustHash(p.log.Address).cid(cid.DagCBOR)) }

func (p pinned) add(t *testing.T, head string) (api.OrbitDB, error) {
	return p.Pin(t.Context(), api.OrbitDBRequest{Manifest: p.manifest(), Heads: []api.Cid{api.NewCid(cid.MustParse(head))}})
}

func (p pinned) check(t *testing.T, pins int, heads ...string) {
	t.Helper()
	db, err := p.Get(t.Context(), p.manifest())
	if slices.Sort(heads); err != nil || !slices.Equal(db.Heads, heads) || len(p.cluster.pins) != pins {
		t.Fatalf("%d pins with the heads %v, want %d with %v: %v", len(p.cluster.pins), db.Heads, pins, heads, err)
	}
}

func TestConcurrentUpdatesLoseNoHead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t)
		var heads []string
		for i := range 6 {
			fork := *p.log
			heads = append(heads, fork.Put(ann, "fork", i))
		}
		var updates sync.WaitGroup
		for _, head := range heads {
			updates.Go(func() {
				if db, err := p.add(t, head); err != nil || !slices.Contains(db.Heads, head) {
					t.Errorf("the heads %v lack %s: %v", db.Heads, head, err)
				}
			})
		}
		updates.Wait()
		p.check(t, 1, heads...)
	})
}

func TestUpdateStartsAgainIfItsBaseIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t)
		fork := *p.log
		ours, theirs := p.log.Fill(ann, 2), fork.Fill(bob, 1)
		p.cluster.beforePin = func() { _, _ = p.add(t, theirs) }
		if db, err := p.add(t, ours); err != nil || db.Added != 2 {
			t.Errorf("added %d entries: %v", db.Added, err)
		}
		p.check(t, 1, ours, theirs)
	})
}

func TestOldIndexStaysUntilTheNewOneIsComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t)
		p.cluster.stickNext = true
		if _, err := p.add(t, p.log.Fill(ann, 1)); api.CodeOf(err) != api.CodeUnknownOutcome || !strings.Contains(err.Error(), "the disk is full") {
			t.Errorf("an update that cannot complete: %v", err)
		}
		p.check(t, 2, p.first.Heads...)
		if db, err := p.add(t, p.log.Fill(ann, 1)); err != nil || db.Added != 2 {
			t.Errorf("the next update added %d entries: %v", db.Added, err)
		}
		p.check(t, 1, p.log.Heads...)
	})
}

func TestForeignPinUnderAnAddressIsReportedAndCanBeRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t)
		p.cluster.pins[0].Cid = p.manifest()
		if _, err := p.add(t, p.log.Fill(ann, 1)); api.CodeOf(err) != api.CodeUnsupported {
			t.Errorf("update: %v", err)
		}
		var listed []api.OrbitDB
		for db := range p.List(t.Context()) {
			listed = append(listed, db)
		}
		if len(listed) != 1 || !strings.Contains(listed[0].Error, "is not an index") {
			t.Errorf("listed %+v", listed)
		}
		if err := p.Unpin(t.Context(), p.manifest(), false, ""); err != nil || len(p.cluster.pins) > 0 {
			t.Errorf("%d pins are left: %v", len(p.cluster.pins), err)
		}
	})
}
