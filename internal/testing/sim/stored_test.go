package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/node/fake"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// pinByREST pins the numbered content, and returns a function that reports which interfaces call it stored.
func (c *Cluster) pinByREST(via *Peer, number int, query string) (stored func() map[string]bool) {
	id := Cid(number).String()
	rest := func(via *cluster.Cluster) http.Handler { return restapi.New(via, nil, restapi.Config{}) }
	ask := func(handler func(*cluster.Cluster) http.Handler, method, target string) string {
		status, text := c.httpRequest(via, handler, method, target, "")
		if status != http.StatusOK {
			c.t.Fatal(target, status, text)
		}
		return text
	}
	var pin api.Pin
	c.must(json.Unmarshal([]byte(ask(rest, "POST", "/pins/"+id+"?origins="+url.QueryEscape(c.Origin.addresses()[0].String())+query)), &pin))
	return func() map[string]bool {
		events, err := via.recordedEvents(api.EventFilter{Types: []api.EventType{api.EventPinPinned}})
		c.must(err)
		return map[string]bool{
			"IPFS Cluster's --wait":  strings.Count(ask(rest, "GET", "/pins/"+id), `"status":"pinned"`) >= pin.ReplicationFactorMin,
			"the request's status":   strings.Contains(ask(pinningAPI, "GET", "/pins/"+id), `"status":"pinned"`),
			"the list of the pinned": strings.Contains(ask(pinningAPI, "GET", "/pins"), id),
			"ipfs pin verify":        strings.Contains(ask(kuboAPI, "POST", "/api/v0/pin/verify?verbose=true"), `"Ok":true`),
			"the event":              len(events) > 0,
		}
	}
}

// INV-COPIES
func TestStoredMeansTwoCopies(t *testing.T) {
	for name, test := range map[string]struct {
		peers, maximum int
		early          bool // it is stored with the first copy
	}{"the defaults": {3, 2, false}, "a maximum of one": {3, 1, true}, "one peer": {1, 2, true}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: test.peers}, func(c *Cluster) {
				c.WaitAllUp()
				via := c.Leader()
				for _, p := range c.others(via) {
					p.fault.Store(new(func(op fake.Op) error {
						if op.Name == "fetch" {
							time.Sleep(10 * time.Second)
						}
						return nil
					}))
				}
				stored := c.pinByREST(via, 1, fmt.Sprintf("&replication-min=1&replication-max=%d&user-allocations=%s", test.maximum, via.ID))
				for i, want := range []bool{test.early, true} {
					time.Sleep(8 * time.Second)
					for what, got := range stored() {
						if got != want {
							t.Errorf("after %d s, stored is %t for %s", 8*(i+1), got, what)
						}
					}
				}
			})
		})
	}
}

// A new pin does not wait ten minutes for a holder that has crashed.
func TestNewPinReplacesADeadHolder(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		c.WaitAllUp()
		via, dead := c.Leader(), c.Follower()
		dead.Crash(0)
		defer c.Start(dead)
		stored := c.pinByREST(via, 1, fmt.Sprintf("&replication-min=1&replication-max=2&user-allocations=%s,%s", via.ID, dead.ID))
		time.Sleep(40 * time.Second)
		for what, got := range stored() {
			if !got {
				t.Errorf("it is not stored for %s", what)
			}
		}
		c.wantCopies(1, 2)
	})
}

// A check that outlasts the request shows in the status, also if it concerns a shard.
func TestStatusShowsARunningCheck(t *testing.T) {
	for name, options := range map[string]api.PinOptions{"whole": replicas(1, 2), "stripes": {Erasure: "2+1"}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, three, func(c *Cluster) {
				d := c.newAddedDAG()
				d.add(api.DefaultNamespace, options)
				time.Sleep(10 * time.Second)
				for _, p := range c.Peers() {
					p.fault.Store(new(func(op fake.Op) error {
						if op.Name == "complete" && (op.Cid == d.root.Cid) == (options.Erasure == "") {
							time.Sleep(5 * time.Second)
						}
						return nil
					}))
				}
				c.must(c.Use(c.Follower(), time.Hour, func(ctx context.Context, via *cluster.Cluster) error {
					info, err := via.Recover(ctx, d.root, false)
					if reports := copies.In(info); err != nil || reports.Checking < 2 || reports.Complete < 2 {
						t.Errorf("after the request: %+v, %v", info.PeerMap, err)
					}
					time.Sleep(5 * time.Minute)
					if info, err = via.Status(ctx, d.root, false); copies.In(info).Checking > 0 {
						t.Errorf("after the check: %+v", info.PeerMap)
					}
					return err
				}))
			})
		})
	}
}
