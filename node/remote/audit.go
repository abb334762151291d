package remote

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
	"github.com/holdfast-ipfs/holdfast/node/internal/inlinecid"
)

const (
	// auditPauseFactor limits the load on the node: each check of its pins (see pinAudit) is followed
	// by a pause at least this many times its duration.
	auditPauseFactor = 20
	// auditReports is how many consecutive checks report the same missing pin, in case the node is
	// unavailable when the pin tracker acts on the first report.
	auditReports = 3
)

// pinAudit periodically checks that the node still has the cluster's pins. A user of the node can
// remove one, or take it over by pinning the same CID under another name. A cluster acting as the
// node can also keep a pin whose blocks it has lost.
type pinAudit struct {
	*conn
	changed chan struct{} // capacity 1

	mu         sync.Mutex
	round      uint32
	seen       map[cid.Cid]uint32 // last round in which each pinned CID was listed
	missing    map[cid.Cid]bool   // missing pins that Damaged has not returned yet
	broken     map[cid.Cid]bool   // if the node is a cluster: for each pin, whether none of its peers has all blocks
	justPinned map[cid.Cid]bool   // roots pinned during the running pin/verify; nil if none is running

	verifySem   chan struct{} // allows one pin/verify request at a time
	cachedUntil time.Time     // broken is cached until this time
}

// Damaged returns the CIDs whose pins were found missing since the last call, including those that
// the cluster unpinned itself. Corruption on the node's disk is not detected; see Lacks.
func (a *pinAudit) Damaged() []cid.Cid {
	a.mu.Lock()
	defer a.mu.Unlock()
	defer clear(a.missing)
	return slices.Collect(maps.Keys(a.missing))
}

// DamageFound signals that Damaged has new entries.
func (a *pinAudit) DamageFound() <-chan struct{} { return a.changed }

func (a *pinAudit) track(c cid.Cid) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen[c] = a.round
}

// markComplete records that the node has all blocks of root, overriding an earlier pin/verify.
func (a *pinAudit) markComplete(root cid.Cid) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.broken != nil {
		a.broken[root] = false
	}
	if a.justPinned != nil {
		a.justPinned[root] = true
	}
}

func (a *pinAudit) run(ctx context.Context) {
	for {
		start := time.Now()
		err := a.audit(ctx)
		if worker.Report(ctx, err); err != nil && ctx.Err() == nil {
			a.logger.Debug("cannot list the pins of the IPFS node", "err", err)
		}
		if gclock.Sleep(ctx, max(a.config.SurveyEvery, auditPauseFactor*time.Since(start))) != nil {
			return
		}
	}
}

// audit lists the node's cluster pins once, and records those that have disappeared or are broken.
func (a *pinAudit) audit(ctx context.Context) error {
	a.mu.Lock()
	a.round++
	round := a.round
	a.mu.Unlock()
	// This list is streamed to save the node's memory. Truncation is harmless: the pins that are left
	// out are just checked again individually.
	opts := options{"type": "recursive", "name": clusterPinName, "names": true, "stream": true}
	err := stream(ctx, &a.client, "pin/ls", nil, opts, func(pin struct{ Cid, Name string }) error {
		root, err := a.listedCid(pin.Cid)
		if err != nil || pin.Name != clusterPinName {
			return err
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		a.seen[unwrap(root)] = round
		return nil
	})
	cluster := a.transport.cluster.Load()
	if err == nil && cluster {
		err = a.verify(ctx)
	}
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for c, last := range a.seen {
		if last < round {
			a.missing[c] = true
		}
		if round-last >= auditReports {
			delete(a.seen, c)
		}
	}
	for root, broken := range a.broken {
		if c := unwrap(root); broken && cluster && a.seen[c] == round {
			a.missing[c] = true
		}
	}
	if len(a.missing) > 0 {
		notify(a.changed)
	}
	return nil
}

// unwrap returns the CID that root links to if root is a wrapper (see wrapperOf), and root otherwise.
func unwrap(root cid.Cid) cid.Cid {
	if root.Type() != cid.DagProtobuf || root.Prefix().MhType != 0 {
		return root
	}
	node, err := merkledag.DecodeProtobuf(inlinecid.Block(root))
	if err != nil || len(node.Links()) != 1 {
		return root
	}
	return node.Links()[0].Cid
}

// isBroken reports whether no peer has all blocks of a root, when the external node is
// itself a cluster. That cluster's pin/verify list has no final record, so a root that is not in it
// is an error.
func (a *pinAudit) isBroken(ctx context.Context, root cid.Cid) (bool, error) {
	if err := a.verify(ctx); err != nil {
		return false, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	broken, listed := a.broken[root]
	if !listed {
		return false, api.Errorf(api.CodeUnavailable, "%s: the response to 'pin/verify' does not list %s and may be truncated", a.name, root)
	}
	return broken, nil
}

// verify asks an external node that is itself a cluster which of its pins lack blocks. The request
// covers all pins, which is expensive, so the result is cached in broken.
func (a *pinAudit) verify(ctx context.Context) error {
	select {
	case a.verifySem <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-a.verifySem }()
	start := time.Now()
	if start.Before(a.cachedUntil) {
		return nil
	}
	a.mu.Lock()
	a.justPinned = map[cid.Cid]bool{}
	a.mu.Unlock()
	found := map[cid.Cid]bool{}
	err := stream(ctx, &a.client, "pin/verify", nil, options{"verbose": true}, func(out struct {
		Cid      string
		Ok       bool
		Copies   int
		BadNodes []struct{ Err string }
	}) error {
		for _, bad := range out.BadNodes {
			if strings.HasPrefix(bad.Err, api.StatusClusterError.String()) {
				out.Ok = true // assume it is fine: a peer did not report, but may have all blocks
			}
		}
		c, err := cid.Decode(out.Cid)
		if err != nil {
			return api.Errorf(api.CodeUnavailable, "%s verified a pin with the invalid CID %q: %w", a.name, out.Cid, err)
		}
		found[c] = !out.Ok && out.Copies == 0 // the cluster makes its further copies itself
		return nil
	})
	a.mu.Lock()
	defer a.mu.Unlock()
	complete := a.justPinned
	a.justPinned = nil
	if err != nil {
		return err
	}
	for root := range complete {
		found[root] = false
	}
	a.broken, a.cachedUntil = found, time.Now().Add(auditPauseFactor*time.Since(start))
	return nil
}
