package model

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// boundKinds has the steps that check that tags and quotas bind. Their content and namespaces exist only during the
// step, so they change nothing that a property compares.
func boundKinds() []kind {
	calm := func(r *run, _ Step) bool { return r.variant == nil && len(r.dead)+len(r.draining) == 0 }
	return []kind{
		{name: "require zone", feature: moves, weight: 2, draw: clusterWide, possible: calm, perform: (*run).requireZone},
		{name: "exceed quota", feature: tenants, weight: 2, draw: clusterWide, possible: calm, perform: (*run).exceedQuota},
	}
}

// requireZone asks for more copies than a zone has peers, which must be refused, and then for as many. Those must stay
// in the zone while one of its peers is stopped. Without zones, no peer has the tag.
func (r *run) requireZone(s Step) {
	r.awaitLeader()
	member := oneOf(r.rng, r.live...)
	var zone []Peer
	if r.Zones > 0 {
		zone = r.zone(member.Number)
	}
	inZone := func(copies int) api.PinOptions {
		return api.PinOptions{ReplicationFactorMin: copies, ReplicationFactorMax: copies,
			Require: []string{fmt.Sprint("zone=", cmp.Or(r.Zone(member.Number), "none"))}}
	}
	if _, err := r.addCanary(member, inZone(len(zone)+1)); err == nil {
		r.fail(Permitted, claimID{}, "an add of %d copies succeeds, and %d peers have its tag", len(zone)+1, len(zone))
	}
	if len(zone) > 0 {
		var added api.AddedOutput
		r.await(func() *Failure {
			var err error
			if added, err = r.addCanary(member, inZone(len(zone))); err != nil {
				return r.failure(Unavailable, claimID{}, "an add with a copy on each peer of a zone fails: %v", err)
			}
			return nil
		})
		r.checkHeldIn(zone, added.Cid)
		r.faulty = true
		r.disturb()
		r.machines().Stop(member)
		time.Sleep(untilRepair)
		r.heal()
		r.checkHeldIn(zone, added.Cid)
	}
	r.removeCanaries()
	r.result.Reached[stepPrefix+s.Kind]++
}

// untilRepair is how long it takes to replace a holder of a pin that is below its minimum.
const untilRepair = 40 * time.Second

func (r *run) checkHeldIn(zone []Peer, root api.Cid) {
	pin := ask(r, func(ctx context.Context) (api.Pin, error) { return r.reader(canaryNamespace).Allocation(ctx, root) })
	outside := func(id peer.ID) bool { return !slices.ContainsFunc(zone, func(p Peer) bool { return p.ID == id }) }
	if slices.ContainsFunc(pin.Allocations, outside) {
		r.fail(Permitted, claimID{}, "a pin that requires %v is on %v", pin.Require, pin.Allocations)
	}
}

// exceedQuota pins several CIDs at once for a customer whose max-bytes has room for one. Exactly one must be charged
// and pinned, and the others must fail.
func (r *run) exceedQuota(s Step) {
	const files, fileBytes = 4, 900
	r.awaitLeader()
	namespace := fmt.Sprint("exceeder", r.taken(s.Kind))
	r.addNamespace(namespace, api.NamespaceChange{MaxBytes: new(uint64(fileBytes + fileBytes/2))})
	var lines []api.BulkLine
	for n := range files {
		params := api.NewAddParams()
		params.NoPin, params.CidVersion, params.RawLeaves = true, 1, true
		lines = append(lines, api.BulkLine{Cid: ask(r, func(ctx context.Context) (root api.Cid, err error) {
			body, contentType := form(fmt.Appendf(nil, "%*s", fileBytes, fmt.Sprint(namespace, " file ", n)))
			err = r.admin("").Add(ctx, body, contentType, params, func(out api.AddedOutput) error { root = out.Cid; return nil })
			return root, err
		})})
	}
	r.insist(func(ctx context.Context) error {
		return ignore(collect(r.admin(namespace).Bulk(ctx, slices.Values(lines), namespace)))
	})
	r.await(func() *Failure {
		pinned, failed := 0, 0
		for _, line := range lines {
			info := ask(r, func(ctx context.Context) (api.GlobalPinInfo, error) {
				return r.reader(namespace).Status(ctx, line.Cid, false)
			})
			if r.completeCopies(info) > 0 {
				pinned++
			} else if slices.ContainsFunc(r.live, func(p Peer) bool { return info.PeerMap[p.ID.String()].Reason == api.ReasonTooLarge }) {
				failed++
			}
		}
		switch usage := r.list(namespace).usage; {
		case pinned > 1 || usage.Bytes > fileBytes:
			r.fail(Misbilled, claimID{}, "%s has room for one pin, but has %d and uses %d bytes", namespace, pinned, usage.Bytes)
		case pinned+failed < files || usage.Bytes < fileBytes:
			return r.failure(Unavailable, claimID{}, "of %d pins, %d are pinned and %d too large, with the usage %+v", files, pinned, failed, usage)
		}
		return nil
	})
	r.removeNamespace(namespace)
	r.result.Reached[stepPrefix+s.Kind]++
}
