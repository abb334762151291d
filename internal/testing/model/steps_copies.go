package model

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// copyKinds are the steps that check what the cluster calls stored (INV-COPIES).
func copyKinds() []kind {
	return []kind{{name: "slow holder", feature: faults, weight: 1, draw: clusterWide, perform: (*run).slowHolder,
		possible: func(r *run, _ Step) bool { return len(r.dead) == 0 }}}
}

// slowTime is long enough for a first copy and its event, and too short for the leader to replace a holder.
const slowTime = 4 * time.Second

// slowHolder pins a file with a minimum of one copy, while the disks of its second holder are frozen. No interface
// may call it stored then, and all must once the disks work.
func (r *run) slowHolder(s Step) {
	r.settle()
	leader := r.awaitSoundPeers()
	slow := append(r.liveExcept(r.zone(leader.Number)...), r.liveExcept(leader)...)[0]
	r.addNamespace(canaryNamespace, api.NamespaceChange{})
	r.tokens[canaryNamespace] = map[actor]api.Token{}
	defer delete(r.tokens, canaryNamespace)
	r.createToken(canaryNamespace, owner)
	r.catchUp()

	via, options := r.driver.Endpoint(leader), copiesOn(leader, slow)
	root := r.addUnpinned(via, copiesOn(leader))
	options.ReplicationFactorMin, r.faulty = 1, true
	r.disturb()
	r.machines().FreezeDisks(slow)
	var pin api.PinResult
	err := attempt(func(ctx context.Context) (err error) {
		pin, err = r.restAt(via, Step{Namespace: canaryNamespace}).Pin(ctx, root, options)
		return err
	})
	if r.notef("  the pin goes to %v: %v", pin.Pin.Allocations, err); err == nil && slices.Contains(pin.Pin.Allocations, slow.ID) {
		time.Sleep(slowTime)
		for name, stored := range r.verdictsOn(via, pin.Pin) {
			if stored {
				r.fail(Overstated, claimID{}, "%s calls %s stored, but the disks of its second holder peer%d are frozen", name, root, slow.Number)
			}
		}
		r.heal()
		r.awaitStored(via, pin.Pin)
		r.result.Reached[stepPrefix+s.Kind]++
	}
	r.heal()
	r.removeCanaries()
}

// addUnpinned stores a new file on the peers that options name, without a pin.
func (r *run) addUnpinned(via Endpoint, options api.PinOptions) api.Cid {
	params, file := r.canaryParams(options), r.randomFile(2)
	params.NoPin = true
	return ask(r, func(ctx context.Context) (root api.Cid, _ error) {
		body, contentType := form(file)
		err := r.restAt(via, Step{Namespace: canaryNamespace}).Add(ctx, body, contentType, params,
			func(out api.AddedOutput) error { root = out.Cid; return nil })
		return root, err
	})
}

func (r *run) awaitStored(via Endpoint, pin api.Pin) {
	r.await(func() *Failure {
		for name, stored := range r.verdictsOn(via, pin) {
			if !stored {
				return r.failure(Unrepaired, claimID{}, "%s does not call %s stored", name, pin.Cid)
			}
		}
		return nil
	})
}

// verdictsOn reports for each interface whether it calls the only pin of the canaries' namespace stored. An error
// says that it is not.
func (r *run) verdictsOn(via Endpoint, pin api.Pin) map[string]bool {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	customer := Step{Namespace: canaryNamespace, By: owner}
	get := func(address string) []byte {
		request := must(http.NewRequestWithContext(ctx, http.MethodGet, address, nil))
		r.authorize(request, customer)
		body, _ := exchange(via.Transport, request)
		return body
	}
	var request struct{ Status string }
	_ = json.Unmarshal(get(via.Pinning+"/pins/"+pin.Cid.String()), &request)
	holders := bytes.Count(get(via.REST+"/pins/"+pin.Cid.String()), []byte(`"status":"pinned"`))
	verified, _ := r.ipfs(ctx, via, customer, "pin/verify", url.Values{"verbose": {"true"}}, nil)
	events, _ := collect(r.restAt(via, customer).Events(ctx,
		api.EventQuery{Types: []api.EventType{api.EventPinPinned}, Cids: []api.Cid{pin.Cid}, Oldest: true, NoFollow: true}))
	return map[string]bool{
		"the Pinning Service API": request.Status == "pinned",
		"IPFS Cluster's --wait":   holders >= pin.ReplicationFactorMin,
		"ipfs pin verify":         bytes.Contains(verified, []byte(`"Ok":true`)),
		"the event pin.pinned":    len(events) > 0,
	}
}
