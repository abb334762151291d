//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// convertedPin is a pin of shardsRelease. An empty code means whole copies.
type convertedPin struct {
	from, to   api.Erasure
	replicas   int
	namespaces []string // the first adds and converts it

	file stream
	root api.Cid
}

// INV-FORM: conversions that a release has begun end in the requested form after a rolling upgrade, and finished
// pins keep their code. Each conversion needs a peer that is down until it is upgraded last.
func TestUpgradeDuringConversions(t *testing.T) {
	t.Parallel()
	c := newClusterOf(t, releaseProgram(t, shardsRelease, "cluster-service"), 4, withoutRepair(map[string]string{"CLUSTER_IPFS_READ_CACHE": "0"}))
	own, shared := []string{api.DefaultNamespace}, []string{"acme", "beta"}
	pins := []*convertedPin{
		{from: "", to: "3+1", replicas: 2, namespaces: own},
		{from: "2+2", to: "", replicas: 3, namespaces: own},
		{from: "2+1", to: "2+2", replicas: 2, namespaces: own},
		{from: "", to: "2+2", replicas: 2, namespaces: shared},
		{from: "2+2", to: "", replicas: 3, namespaces: shared},
		{from: "3+1", to: "3+1", replicas: 2, namespaces: own},
		{from: "2+2", to: "2+2", replicas: 2, namespaces: shared},
	}
	c.addForConversion(pins, shared)
	order := c.upgradeOrder(seeded(t))
	last := c.beginConversions(pins, order)
	for _, p := range slices.DeleteFunc(order, func(p *testPeer) bool { return p == last }) {
		p.restartWith("")
		c.waitHealthy()
	}
	c.readConverted(pins, c.alive()[0])
	c.checkUnderWay(pins)

	last.program = ""
	last.startReady()
	eventually(t, startTime, "the command version rises", func(ctx context.Context) error {
		id, err := last.rest.ID(ctx)
		if err == nil && id.ClusterVersion < api.PromisesSince {
			return fmt.Errorf("it is %d", id.ClusterVersion)
		}
		return err
	})
	eventually(t, startTime, "the conversions end", func(ctx context.Context) error { return c.checkConverted(ctx, pins) })
	eventually(t, startTime, "a GC", func(context.Context) error {
		if _, problem, err := last.ctl(time.Minute, "ipfs", "gc"); err != nil {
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
	c.noPanic()
}

// addForConversion creates namespaces, and stores each pin in its first form.
func (c *testCluster) addForConversion(pins []*convertedPin, namespaces []string) {
	via := c.peers[0]
	for _, name := range namespaces {
		eventually(c.t, startTime, "a new namespace", func(context.Context) error { // waits for the command version
			_, _, err := via.ctl(time.Minute, "namespace", "create", name)
			return err
		})
	}
	for seed, pin := range pins {
		pin.file = stream{seed: uint64(seed), size: 2 << 20}
		params := api.NewAddParams()
		params.ReplicationFactorMin, params.ReplicationFactorMax = pin.replicas, pin.replicas
		options := params.PinOptions
		if pin.from != "" {
			params.Erasure, params.ShardSize, params.ReplicationFactorMax = pin.from, 512<<10, pin.from.Copies()
		}
		err := via.rest.In(pin.namespaces[0]).AddPaths(c.t.Context(), client.Files{Paths: []string{"-"}, Stdin: pin.file.reader()}, params,
			func(out api.AddedOutput) error {
				if out.Cid.Defined() {
					pin.root = out.Cid
				}
				return nil
			})
		for _, other := range pin.namespaces[1:] {
			if err == nil {
				_, err = via.rest.In(other).Pin(c.t.Context(), pin.root, options)
			}
		}
		if err != nil {
			c.t.Fatalf("pin %d: %v", seed, err)
		}
	}
	for _, pin := range pins {
		eventually(c.t, startTime, "the first form", func(ctx context.Context) error {
			_, err := pin.checkForm(ctx, via, pin.from)
			return err
		})
	}
}

// beginConversions requests the conversions, and at once kills the first of candidates that all of them need.
func (c *testCluster) beginConversions(pins []*convertedPin, candidates []*testPeer) (killed *testPeer) {
	var requests errgroup.Group
	results := make([]api.Pin, len(pins))
	for i, pin := range pins {
		rest := c.peers[0].rest.In(pin.namespaces[0])
		requests.Go(func() (err error) {
			switch pin.to {
			case pin.from:
			case "":
				results[i], err = rest.Unshard(c.t.Context(), pin.root)
			default: // to a code as wide as the cluster
				_, err = rest.ErasureCode(c.t.Context(), pin.root, pin.to, 512<<10)
			}
			return err
		})
	}
	if err := requests.Wait(); err != nil {
		c.t.Fatal(err)
	}
	killed = candidates[slices.IndexFunc(candidates, func(p *testPeer) bool { // two joins leave out at most two peers
		return !slices.ContainsFunc(results, func(pin api.Pin) bool { return pin.Cid.Defined() && !pin.AllocatedTo(p.id) })
	})]
	killed.kill()
	return killed
}

// checkUnderWay fails if no conversion is left. On a busy machine, some may have ended before the peer was killed.
func (c *testCluster) checkUnderWay(pins []*convertedPin) {
	left := 0
	for _, pin := range pins {
		stored, err := c.alive()[0].rest.In(pin.namespaces[0]).Allocation(c.t.Context(), pin.root)
		if err != nil {
			c.t.Fatal(err)
		}
		if s := stored.Sharding.Target(); s != nil && s.State != api.ShardsStored {
			left++
		} else if pin.from != pin.to {
			c.t.Logf("the conversion from %q to %q in %v has already ended", pin.from, pin.to, pin.namespaces)
		}
	}
	if left == 0 {
		c.t.Fatal("no conversion is under way")
	}
}

// checkForm fails unless every namespace sees the pin complete in a form. It returns the number of shards.
func (pin *convertedPin) checkForm(ctx context.Context, via *testPeer, code api.Erasure) (shards uint64, _ error) {
	for _, namespace := range pin.namespaces {
		info, err := via.rest.In(namespace).Status(ctx, pin.root, false)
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
		if pinned < pin.replicas || code == "" && s != nil || code != "" && !coded {
			return 0, fmt.Errorf("in %s, the pin from %q to %q is on %d peers with the shards %+v", namespace, pin.from, pin.to, pinned, s)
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
		shards, err := pin.checkForm(ctx, c.peers[0], pin.to)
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
	for _, pin := range pins {
		want, _ := io.ReadAll(pin.file.reader()) // cannot fail
		got, problem, err := via.ctl(time.Minute, "--namespace", pin.namespaces[len(pin.namespaces)-1], "cat", pin.root.String())
		if got != string(want) {
			c.t.Fatalf("the pin from %q to %q through %s: %d of %d bytes, %v: %s", pin.from, pin.to, via.name, len(got), len(want), err, problem)
		}
	}
}
