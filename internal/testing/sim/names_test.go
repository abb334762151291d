package sim

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	registry "github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/ipnskey"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// INV-NAME
func TestNamesUnderLeaderChanges(t *testing.T) {
	slow.Test(t)
	simulateNames(t, Options{Peers: 3, TuneConsensus: smallSnapshots}, func(c nameCluster) {
		name := wantNames(c, "", "a", naming.Service.Create, "site").Name
		ctx, stop := context.WithCancel(context.Background())
		var clients sync.WaitGroup
		defer clients.Wait()
		defer stop()
		const period = 4 * time.Second
		untilNext := func() time.Duration { return time.Until(time.Now().Truncate(period).Add(period)) }
		for range 2 {
			rng := c.newRand()
			clients.Go(func() {
				var last uint64
				for backoff.Sleep(ctx, untilNext()) {
					got, err := onNames(c, c.randomPeer(rng), api.Caller{Namespace: "a"}, naming.Service.Publish, pointTo("site", rng.IntN(30)))
					if err == nil && got.Sequence <= last {
						c.t.Errorf("INV-NAME: the sequence %d follows %d", got.Sequence, last)
					}
					last = max(last, got.Sequence)
				}
				if last == 0 {
					c.t.Error("no publication succeeded")
				}
			})
		}
		for round, rng := 0, c.newRand(); round < 10; round++ {
			leader := c.Leader()
			time.Sleep(untilNext() + time.Duration(rng.IntN(20_000))*time.Microsecond) // during a publication
			if c.Isolate(leader, true); round%2 == 0 {
				leader.Crash(0)
			}
			time.Sleep(period)
			c.Heal()
			c.Start()
			c.WaitAllUp()
		}
		stop()
		clients.Wait()
		wantNames(c, "", "a", naming.Service.Publish, pointTo("site", 99))
		c.awaitRecord(name, 99)
		c.removeAndAwaitCleanup()
	})
}

func TestNameKeepsItsLastCompleteTarget(t *testing.T) {
	simulateNames(t, Options{Peers: 1}, func(c nameCluster) {
		provide := func(number int) {
			c.Publish(number)
			c.Pin(c.Leader(), number, api.PinOptions{})
			c.until("a complete target", func() error {
				if got := wantNames(c, "", "a", naming.Service.Get, "site"); got.Complete != numberedPath(number) {
					return fmt.Errorf("the name is %+v", got)
				}
				return nil
			})
		}
		name := wantNames(c, "", "a", naming.Service.Create, "site").Name
		first := pointTo("site", 1)
		first.TTL = 9 * time.Second
		wantNames(c, "", "a", naming.Service.Publish, first)
		provide(1)
		wantNames(c, "", "a", naming.Service.Publish, pointTo("site", 1002))
		last := wantNames(c, "", "a", naming.Service.Publish, pointTo("site", 1003))
		c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			claims, err := c.Leader().proc.Load().daemon.Pinset().ClaimsOf("a", Cid(1003).Cid)
			if err == nil { // as an earlier release could
				_, err = via.Unpin(api.WithCaller(ctx, api.Caller{Namespace: "a"}), api.UnpinRequest{Cid: Cid(1003), Claim: &claims[0].ID.Key, Force: true})
			}
			return err
		}))
		time.Sleep(2 * nameLifetime)
		path, ttl, err := naming.NewDirectory(c.Leader().proc.Load().daemon.Pinset()).LastComplete(name)
		if path != first.Path || ttl != first.TTL || len(c.expiries()) != 3 || c.awaitRecord(name, 1003).Sequence != last.Sequence {
			c.t.Errorf("after two lifetimes: %s, %s, %v; claims %v", path, ttl, err, c.expiries())
		}
		wantNames(c, "", "a", naming.Service.Publish, pointTo("site", 4))
		provide(4)
		time.Sleep(time.Second)
		for path, end := range c.expiries() {
			if end.IsZero() != (path == numberedPath(4)) {
				c.t.Errorf("%s expires at %s", path, end)
			}
		}
		c.removeAndAwaitCleanup()
	})
}

func TestNameWithoutAPinWaitsForTheNamespace(t *testing.T) {
	simulateNames(t, Options{Peers: 1}, func(c nameCluster) {
		asCustomer := func(write func(context.Context, *cluster.Cluster) (api.PinResult, error)) {
			c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
				_, err := write(api.WithCaller(ctx, api.Caller{Namespace: "a"}), via)
				return err
			}))
		}
		wantServed := func(number int) {
			t.Helper()
			time.Sleep(time.Minute)
			if got := wantNames(c, "", "a", naming.Service.Get, "site"); got.Complete != numberedPath(number) {
				c.t.Errorf("gateways serve %s, want number %d", got.Complete, number)
			}
		}
		publish := func(number int, pinned bool) {
			if pinned {
				asCustomer(func(ctx context.Context, via *cluster.Cluster) (api.PinResult, error) {
					return via.Pin(ctx, api.PinRequest{Cid: Cid(number)})
				})
			}
			req := pointTo("site", number)
			req.NoPin = true
			wantNames(c, "", "a", naming.Service.Publish, req)
		}
		wantNames(c, "", "a", naming.Service.Create, "site")
		publish(1001, false)
		wantServed(1001)
		publish(1002, true)
		wantServed(1001)
		c.Publish(1002)
		c.Pin(c.Leader(), 1002, api.PinOptions{})
		wantServed(1002)
		publish(1003, true)
		asCustomer(func(ctx context.Context, via *cluster.Cluster) (api.PinResult, error) {
			return via.Unpin(ctx, api.UnpinRequest{Cid: Cid(1003)})
		})
		wantServed(1003)
	})
}

func TestNameRequests(t *testing.T) {
	simulateNames(t, Options{Peers: 1}, func(c nameCluster) {
		name := wantNames(c, "", "b", naming.Service.Create, "site").Name
		wantNames(c, api.CodeConflict, "b", naming.Service.Create, "site")
		wantNames(c, api.CodeNotFound, "a", naming.Service.Publish, pointTo(name, 1))
		wantNames(c, api.CodeNotFound, "a", naming.Service.PrivateKey, name)
		send := func() {
			c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
				req := api.NamePublish{Label: "site", Previous: api.NoPath, NameTarget: api.NameTarget{Path: "/ipns/a.test"}}
				_, _, err := ops.PublishOwnedName.Execute(ctx, via.Operations(), registry.Header{By: api.Caller{Namespace: "b"}, RequestID: "same"},
					ops.Managed[api.NamePublish]{Request: req})
				return err
			}))
		}
		send()
		want := wantNames(c, "", "b", naming.Service.Publish, pointTo("site", 1001))
		send() // a late retry
		for code, changes := range map[api.Code][]func(*api.NamePublish, *api.Caller){
			api.CodeOverQuota: {func(*api.NamePublish, *api.Caller) {}},
			api.CodeConflict: {
				func(p *api.NamePublish, _ *api.Caller) { p.Previous = "/ipns/a.test" },
				func(p *api.NamePublish, _ *api.Caller) { p.Sequence = want.Sequence }},
			api.CodeInvalid: {
				func(p *api.NamePublish, _ *api.Caller) { p.Path = api.Path(name) },
				func(p *api.NamePublish, _ *api.Caller) { p.Path += "/\n" }},
			api.CodeForbidden: {
				func(p *api.NamePublish, _ *api.Caller) { p.Lifetime = time.Minute },
				func(_ *api.NamePublish, by *api.Caller) { by.Scopes = api.NewScopes(api.ScopeName) }},
		} {
			for _, change := range changes {
				req := api.NamePublish{Label: "site", NameTarget: api.NameTarget{Path: numberedPath(2)}}
				by := api.Caller{Namespace: "b", Token: "id", Scopes: api.NewScopes(api.ScopeName, api.ScopePin)}
				change(&req, &by)
				if _, err := onNames(c, c.Leader(), by, naming.Service.Publish, req); api.CodeOf(err) != code {
					c.t.Errorf("%+v: got %v, want %s", req, err, code)
				}
			}
		}
		if got := wantNames(c, "", "b", naming.Service.Get, name); got != want {
			c.t.Errorf("the name changed from %+v to %+v", want, got)
		}
		wantNames(c, "", "b", func(s naming.Service, ctx context.Context, label string) (api.OwnedName, error) {
			return s.ManagedBy("pinset").Create(ctx, label)
		}, "managed")
		wantNames(c, api.CodeForbidden, "b", naming.Service.Publish, pointTo("managed", 1))
	})
}

func TestNamesNeedTheirCommandVersion(t *testing.T) {
	simulateNames(t, Options{Peers: 1, CommandVersion: api.AdministrationSince - 1}, func(c nameCluster) {
		wantNames(c, api.CodeUnsupported, "a", naming.Service.Create, "site")
	})
}

func TestImportedNameContinuesItsSequence(t *testing.T) {
	simulateNames(t, Options{Peers: 1}, func(c nameCluster) {
		key, _, _ := crypto.GenerateEd25519Key(rand.NewChaCha8([32]byte{}))
		name, _ := ipnskey.Name(key)
		req := api.NameImport{Label: "site"}
		req.Key, _ = crypto.MarshalPrivateKey(key)
		const high = 1 << 60 // above the clock
		c.signElsewhere(key, name, 1, high)
		wantNames(c, api.CodeInvalid, "a", naming.Service.Import, api.NameImport{Label: "site", Key: req.Key, MinSequence: math.MaxUint64})

		wantNames(c, "", "b", naming.Service.Create, "other")
		wantNames(c, "", "b", naming.Service.Publish, pointTo("other", 9))
		wantNames(c, api.CodeOverQuota, "b", naming.Service.Import, req)
		wantNames(c, api.CodeNotFound, "b", naming.Service.Get, "site")

		for range 2 {
			if got := wantNames(c, "", "a", naming.Service.Import, req); got.Path != numberedPath(1) || got.Sequence != high+1 || got.TTLSeconds != 7 {
				c.t.Errorf("imported as %+v", got)
			}
		}
		wantNames(c, api.CodeConflict, "default", naming.Service.Import, req)
		wantNames(c, api.CodeConflict, "a", naming.Service.Import, api.NameImport{Label: "second", Key: req.Key})

		for i, namespace := range []string{"a", "default"} { // while the DHT finds nothing
			wantNames(c, "", "a", removeName, "site")
			c.dht.mu.Lock()
			clear(c.dht.newest)
			c.dht.mu.Unlock()
			wantNames(c, "", namespace, naming.Service.Import, req)
			if got := wantNames(c, "", namespace, naming.Service.Publish, pointTo("site", 2+i)); got.Sequence != high+2+uint64(i) {
				c.t.Errorf("after removal and import: %+v", got)
			}
		}

		c.signElsewhere(key, name, 5, high+100) // the import missed this one
		c.awaitRecord(name, 3)
		time.Sleep(11 * time.Minute)
		c.signElsewhere(key, name, 6, high+200) // the owner has moved on
		c.awaitNameAlerts(false)
		c.awaitRecord(name, 6)
		wantNames(c, "", "default", naming.Service.Publish, pointTo("site", 7))
		c.awaitRecord(name, 7)
		c.awaitNameAlerts()
	})
}

// awaitNameAlerts waits for alerts with the given values of Tenant.
func (c nameCluster) awaitNameAlerts(want ...bool) {
	c.t.Helper()
	c.until("the alerts", func() error {
		time.Sleep(time.Second)
		return c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			var got []bool
			alerts := via.Alerts()
			for _, alert := range alerts {
				if alert.Name == api.AlertName {
					got = append(got, alert.Tenant)
				}
			}
			if !slices.Equal(got, want) {
				return fmt.Errorf("they are %+v", alerts)
			}
			return nil
		})
	})
}

func TestSlowNamesDelayNoOthers(t *testing.T) {
	simulateNames(t, Options{Peers: 1}, func(c nameCluster) {
		good := wantNames(c, "", "b", naming.Service.Create, "site").Name
		often := pointTo("site", 1)
		often.Lifetime = 10 * time.Second
		wantNames(c, "", "b", naming.Service.Publish, often)
		for i := range 70 { // more than the leader puts at once
			slow := wantNames(c, "", "a", naming.Service.Create, fmt.Sprint("slow", i))
			c.dht.faults.Store(slow.Name, func(ctx context.Context) error { <-ctx.Done(); return errors.New("no answer") })
			req, start := pointTo(slow.Label, 2), time.Now()
			req.NoPin = true
			wantNames(c, "", "a", naming.Service.Publish, req)
			if c.awaitRecord(good, 1); time.Since(start) > 3*time.Second {
				c.t.Fatalf("publishing one name and resolving another took %s", time.Since(start))
			}
		}
		c.awaitNameAlerts(true)
		if got := wantNames(c, "", "a", naming.Service.Get, "slow0"); !strings.Contains(got.LastError, "no answer") {
			c.t.Errorf("the name is %+v", got)
		}
		c.dht.faults.Clear()
		c.awaitNameAlerts()
	})
}
