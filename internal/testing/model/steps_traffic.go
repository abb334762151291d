package model

import (
	"context"
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// billedNamespace exists only during the step, so the oracle's own reads do not add to its bill.
	billedNamespace = "billed"
	// billedFile is an inline CID, which needs no pin, of billedBytes.
	billedFile, billedBytes = "bafkqablimvwgy3y", 5
	// trafficSaved is the time after which a crash loses no traffic, with a margin.
	trafficSaved = 8 * time.Second
)

func trafficKinds() []kind {
	return []kind{{name: "bill traffic", feature: tenants, weight: 2, perform: (*run).billTraffic,
		draw: func(_ generator, s *Step) { s.Namespace, s.Item, s.By = "", "", operator }}}
}

// billTraffic downloads through every peer and disturbs the collection. All peers must then report each byte once,
// and none of an earlier namespace of that name.
func (r *run) billTraffic(s Step) {
	r.heal()
	r.addNamespace(billedNamespace, api.NamespaceChange{})
	var least, most uint64
	for _, p := range r.live {
		r.insist(func(ctx context.Context) error {
			e := r.driver.Endpoint(p)
			request := must(http.NewRequestWithContext(ctx, http.MethodGet, e.REST+"/content/file/ipfs/"+billedFile+"?namespace="+billedNamespace, nil))
			request.SetBasicAuth(AdminUser, AdminPassword)
			most += billedBytes // a response may be lost
			return ignore(exchange(e.Transport, request))
		})
		least += billedBytes
	}
	if s.Fault != "" {
		time.Sleep(trafficSaved)
		r.strike(s)
	} else if r.has(faults) {
		r.disturb()
		r.faulty = true
		r.machines().Stop(oneOf(r.rng, r.live...))
	}
	r.heal()
	for _, p := range r.live {
		r.await(func() *Failure { return r.checkTraffic(p, least, most) })
	}
	r.insist(func(ctx context.Context) error {
		return absent(r.admin("").RemoveNamespace(ctx, billedNamespace, false))
	})
	r.result.Reached[stepPrefix+s.Kind]++
}

func (r *run) checkTraffic(p Peer, least, most uint64) *Failure {
	served := ask(r, func(ctx context.Context) (api.UsageReport, error) {
		return r.restAt(r.driver.Endpoint(p), Step{}).UsageReport(ctx, billedNamespace, time.Time{})
	}).Served.Bytes
	if served < least || served > most {
		return r.failure(Misbilled, claimID{}, "peer %d reports %d bytes served, want %d to %d", p.Number, served, least, most)
	}
	return nil
}
