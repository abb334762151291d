//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// convertedPin is a pin that a release converts. An empty code means whole copies.
type convertedPin struct {
	From, To   api.Erasure
	Replicas   int
	Namespaces []string // the first adds and converts it
	Root       api.Cid
}

const convertedBytes = 2 << 20

// INV-FORM: conversions that a release has begun end in the requested form after the upgrade, and finished
// pins keep their code.
func TestRecordedConversions(t *testing.T) {
	r := recording[[]*convertedPin]{kind: "conversions", releases: releasesSince(release04), peers: []string{"a", "b", "c", "d"}, write: recordConversions,
		settings: func(string) map[string]string {
			return withoutRepair(map[string]string{"CLUSTER_IPFS_READ_CACHE": "0"})
		}}
	r.each(t, func(t *testing.T, _ string, c *testCluster, pins []*convertedPin) {
		c.startUpgraded()
		eventually(t, startTime, "the conversions end", func(ctx context.Context) error { return c.checkConverted(ctx, pins) })
		eventually(t, startTime, "a GC", func(context.Context) error {
			if _, problem, err := c.peers[0].ctl(time.Minute, "ipfs", "gc"); err != nil {
				return fmt.Errorf("%w: %s", err, problem)
			}
			return nil
		})
		for _, p := range c.peers {
			c.readConverted(pins, p)
			p.checkIntact()
		}
		if err := c.checkConverted(t.Context(), pins); err != nil {
			t.Error(err)
		}
	})
}

// recordConversions begins conversions that cannot end, because each needs a peer that is down.
func recordConversions(t *testing.T, c *testCluster) []*convertedPin {
	own, shared := []string{api.DefaultNamespace}, []string{"acme"}
	if filepath.Base(fixture.Release(t)) == release04 { // in later ones, a second namespace would keep the form that it asked for
		shared = append(shared, "beta")
	}
	pins := []*convertedPin{
		{From: "", To: "3+1", Replicas: 2, Namespaces: own},
		{From: "2+2", To: "", Replicas: 3, Namespaces: own},
		{From: "2+1", To: "2+2", Replicas: 2, Namespaces: own},
		{From: "", To: "2+2", Replicas: 2, Namespaces: shared},
		{From: "2+2", To: "", Replicas: 3, Namespaces: shared},
		{From: "3+1", To: "3+1", Replicas: 2, Namespaces: own},
		{From: "2+2", To: "2+2", Replicas: 2, Namespaces: shared},
	}
	c.addForConversion(pins, shared)
	c.beginConversions(pins, c.upgradeOrder(seeded(t)))
	c.readConverted(pins, c.alive()[0])
	c.checkUnderWay(pins)
	return pins
}

// addForConversion creates namespaces, and stores each pin in its first form.
func (c *testCluster) addForConversion(pins []*convertedPin, namespaces []string) {
	via := c.peers[0]
	for _, name := range namespaces {
		via.onceSupported("namespace create " + name)
	}
	for seed, pin := range pins {
		params := api.NewAddParams()
		params.ReplicationFactorMin, params.ReplicationFactorMax = pin.Replicas, pin.Replicas
		options := params.PinOptions
		if pin.From != "" {
			params.Erasure, params.ShardSize, params.ReplicationFactorMax = pin.From, 512<<10, pin.From.Copies()
		}
		err := via.rest.In(pin.Namespaces[0]).AddPaths(c.t.Context(), client.Files{Paths: []string{"-"}, Stdin: bytes.NewReader(numberedPages(seed, convertedBytes))}, params,
			func(out api.AddedOutput) error {
				if out.Cid.Defined() {
					pin.Root = out.Cid
				}
				return nil
			})
		for _, other := range pin.Namespaces[1:] {
			if err == nil {
				_, err = via.rest.In(other).Pin(c.t.Context(), pin.Root, options)
			}
		}
		if err != nil {
			c.t.Fatalf("pin %d: %v", seed, err)
		}
	}
	for _, pin := range pins {
		eventually(c.t, startTime, "the first form", func(ctx context.Context) error {
			_, err := pin.checkForm(ctx, via, pin.From)
			return err
		})
	}
}

// beginConversions requests the conversions, and at once kills the first of candidates that all of them need.
func (c *testCluster) beginConversions(pins []*convertedPin, candidates []*testPeer) {
	var requests errgroup.Group
	results := make([]api.Pin, len(pins))
	for i, pin := range pins {
		rest := c.peers[0].rest.In(pin.Namespaces[0])
		requests.Go(func() (err error) {
			switch pin.To {
			case pin.From:
			case "":
				results[i], err = rest.Unshard(c.t.Context(), pin.Root)
			default: // to a code as wide as the cluster
				_, err = rest.ErasureCode(c.t.Context(), pin.Root, pin.To, 512<<10)
			}
			return err
		})
	}
	if err := requests.Wait(); err != nil {
		c.t.Fatal(err)
	}
	killed := candidates[slices.IndexFunc(candidates, func(p *testPeer) bool { // two joins leave out at most two peers
		return !slices.ContainsFunc(results, func(pin api.Pin) bool { return pin.Cid.Defined() && !pin.AllocatedTo(p.id) })
	})]
	killed.kill()
}

// checkUnderWay fails if no conversion is left. On a busy machine, some may have ended before the peer was killed.
func (c *testCluster) checkUnderWay(pins []*convertedPin) {
	left := 0
	for _, pin := range pins {
		stored, err := c.alive()[0].rest.In(pin.Namespaces[0]).Allocation(c.t.Context(), pin.Root)
		if err != nil {
			c.t.Fatal(err)
		}
		if s := stored.Sharding.Target(); s != nil && s.State != api.ShardsStored {
			left++
		} else if pin.From != pin.To {
			c.t.Logf("the conversion from %q to %q in %v has already ended", pin.From, pin.To, pin.Namespaces)
		}
	}
	if left == 0 {
		c.t.Fatal("no conversion is under way")
	}
}

// checkForm fails unless every namespace sees the pin complete in a form. It returns the number of shards.
func (pin *convertedPin) checkForm(ctx context.Context, via *testPeer, code api.Erasure) (shards uint64, _ error) {
	for _, namespace := range pin.Namespaces {
		info, err := via.rest.In(namespace).Status(ctx, pin.Root, false)
		if err != nil {
			return 0, err
		}
		pinned := 0
		for _, holder := range info.PeerMap {
			if holder.Status == api.StatusPinned {
				pinned++
			}
		}
		s := info.Sharding
		coded := s != nil && s.State == api.ShardsStored && s.Next == nil && s.Erasure == code && s.Survives == code.Parity()
		if pinned < pin.Replicas || code == "" && s != nil || code != "" && !coded {
			return 0, fmt.Errorf("in %s, the pin from %q to %q is on %d peers with the shards %+v", namespace, pin.From, pin.To, pinned, s)
		}
		if coded {
			shards = s.Shards
		}
	}
	return shards, nil
}

// checkConverted fails unless each pin has its last form, and no other shards remain.
func (c *testCluster) checkConverted(ctx context.Context, pins []*convertedPin) error {
	var want uint64
	for _, pin := range pins {
		shards, err := pin.checkForm(ctx, c.peers[0], pin.To)
		if want += shards; err != nil {
			return err
		}
	}
	if have := uint64(len(c.shards())); have != want {
		return fmt.Errorf("the pinset has %d shards, and the pins need %d", have, want)
	}
	return nil
}

func (c *testCluster) readConverted(pins []*convertedPin, via *testPeer) {
	c.t.Helper()
	for seed, pin := range pins {
		want := numberedPages(seed, convertedBytes)
		got, problem, err := via.ctl(time.Minute, "--namespace", pin.Namespaces[len(pin.Namespaces)-1], "cat", pin.Root.String())
		if got != string(want) {
			c.t.Fatalf("the pin from %q to %q through %s: %d of %d bytes, %v: %s", pin.From, pin.To, via.name, len(got), len(want), err, problem)
		}
	}
}
