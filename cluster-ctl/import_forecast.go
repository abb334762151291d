package main

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// forecastName fills the name that SyncCheck requires. Nothing is stored under it.
const forecastName = "import-pins dry run"

// importForecast finds the pins that the cluster would refuse, with the check that a dry run of sync uses.
type importForecast struct {
	cluster   *client.Client
	denied    map[string]bool       // by multihash
	answers   map[string]*api.Error // by the options that were checked
	unchecked error                 // why the cluster is not asked any more
}

func (r *importRun) newForecast(ctx context.Context) *importForecast {
	f := &importForecast{cluster: r.cluster, denied: map[string]bool{}, answers: map[string]*api.Error{}}
	// Without a CID nothing is placed, so an error means that this caller or peer cannot check at all.
	check, err := r.cluster.SyncCheck(ctx, api.SyncPin{Options: api.PinOptions{Name: forecastName}}, api.Cid{}, 0)
	if f.unchecked = err; check.Scopes.Allows(api.ScopeAdmin) {
		for rule, err := range r.cluster.DenyRules(ctx) {
			if err != nil { // as in a cluster whose command version has no rules
				break
			}
			f.denied[string(rule.Cid.Hash())] = true
		}
	}
	return f
}

// refusal returns the error that a line would get, or nil if none is known.
func (f *importForecast) refusal(ctx context.Context, line api.BulkLine) *api.Error {
	if f.denied[string(line.Cid.Hash())] {
		return api.AsError(api.Errorf(api.CodeForbidden, "it is on the cluster's denylist; see 'cluster-ctl deny ls'"))
	}
	options, code := placementOptions(line.Options), line.Options.Erasure
	key := fmt.Sprint(options, code)
	if answer, known := f.answers[key]; known || f.unchecked != nil {
		return answer
	}
	_, err := f.cluster.SyncCheck(ctx, api.SyncPin{Options: options}, line.Cid, 0)
	f.answers[key] = nil
	if err == nil {
		return nil
	}
	switch api.CodeOf(err) {
	case api.CodeNotEnoughPeers, api.CodeNoSpace:
		if code != "" {
			err = api.Errorf(api.CodeOf(err), "erasure code %s needs %d usable peers; add peers, or choose a code with fewer shards", code, code.Width())
		}
		f.answers[key] = api.AsError(err)
	case api.CodeInvalid, api.CodeForbidden, api.CodeOverQuota:
		if code == "" { // a limit on replicas does not apply to shards
			f.answers[key] = api.AsError(err)
		}
	default:
		f.unchecked = err
	}
	return f.answers[key]
}

// placementOptions keeps the options for which a pin can be refused, so that most pins share one request.
func placementOptions(o api.PinOptions) api.PinOptions {
	kept := api.PinOptions{Name: forecastName, ReplicationFactorMin: o.ReplicationFactorMin, ReplicationFactorMax: o.ReplicationFactorMax,
		UserAllocations: o.UserAllocations, Prefer: o.Prefer, Require: o.Require, Avoid: o.Avoid, SpreadBy: o.SpreadBy}
	if o.Erasure != "" { // a stripe needs as many peers as that many replicas
		kept.ReplicationFactorMin, kept.ReplicationFactorMax = o.Erasure.Width(), o.Erasure.Width()
	}
	if o.ExpireAt.Before(time.Now()) {
		kept.ExpireAt = o.ExpireAt
	}
	return kept
}
