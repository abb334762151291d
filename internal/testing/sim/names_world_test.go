package sim

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/fake"
	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
	"github.com/holdfast-ipfs/holdfast/state"
)

// nameNetwork stands for the DHT. It sees every record that a peer signs, and checks INV-NAME.
type nameNetwork struct {
	t      testing.TB
	faults sync.Map // by name: func(context.Context) error

	mu     sync.Mutex
	newest map[string][]byte
	values map[string]api.Path    // by name and sequence
	valid  map[api.Path]time.Time // the latest expiry of a record with each value
}

func (n *nameNetwork) PutNameRecord(ctx context.Context, name string, data []byte) error {
	record, err := ipnsrecord.Verify(name, data)
	if fault, set := n.faults.Load(name); set {
		err = fault.(func(context.Context) error)(ctx)
	}
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	id := fmt.Sprint(name, " ", record.Sequence)
	if before, seen := n.values[id]; seen && before != record.Value {
		n.t.Errorf("INV-NAME: %s has the values %s and %s", id, before, record.Value)
	}
	if n.values[id] = record.Value; record.Expires.After(n.valid[record.Value]) {
		n.valid[record.Value] = record.Expires
	}
	if old, _ := ipnsrecord.Verify(name, n.newest[name]); record.Sequence > old.Sequence || record.Sequence == old.Sequence && record.Expires.After(old.Expires) {
		n.newest[name] = data
	}
	return nil
}

func (n *nameNetwork) NameRecord(_ context.Context, name string) ([]byte, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.newest[name], nil
}

// nameCluster is a cluster with the namespaces a and b, whose nodes share a nameNetwork.
type nameCluster struct {
	*Cluster
	dht *nameNetwork
}

// simulateNames omits the final checks of simulate, which know only the pins of its own clients.
func simulateNames(t *testing.T, o Options, scenario func(nameCluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dht := &nameNetwork{t: t, newest: map[string][]byte{}, values: map[string]api.Path{}, valid: map[api.Path]time.Time{}}
		o.Seed = envNumber(t, "SIM_SEED", 1)
		o.ExtendNode = func(node *fake.Node) contract.Node {
			return struct {
				*fake.Node
				*nameNetwork
			}{node, dht}
		}
		c := New(t, o)
		defer c.Close()
		c.createNamespace(api.Namespace{Name: "a"})
		c.createNamespace(api.Namespace{Name: "b", Quota: api.Quota{MaxPins: 1}})
		scenario(nameCluster{c, dht})
	})
}

// onNames calls a method of a peer's naming.Service.
func onNames[In, Out any](c nameCluster, p *Peer, by api.Caller, method func(naming.Service, context.Context, In) (Out, error), in In) (out Out, _ error) {
	err := c.use(p, requestTimeout, func(ctx context.Context, proc *process) (err error) {
		service := naming.NewService(naming.Deps{Directory: naming.NewDirectory(proc.daemon.Pinset())}, proc.daemon.Cluster().Operations())
		out, err = method(service, api.WithCaller(ctx, by), in)
		return err
	})
	return out, err
}

// wantNames is onNames for an administrator on the leader, and requires an error code, or none.
func wantNames[In, Out any](c nameCluster, want api.Code, namespace string, method func(naming.Service, context.Context, In) (Out, error), in In) Out {
	c.t.Helper()
	out, err := onNames(c, c.Leader(), api.Caller{Namespace: namespace}, method, in)
	if api.CodeOf(err) != want {
		c.t.Fatalf("%+v: got %v, want %q", in, err, want)
	}
	return out
}

func removeName(s naming.Service, ctx context.Context, label string) (struct{}, error) {
	return struct{}{}, s.Remove(ctx, label)
}

func numberedPath(number int) api.Path { return api.Path("/ipfs/" + Cid(number).String()) }

const nameLifetime = 3 * time.Minute

func pointTo(label string, number int) api.NamePublish {
	return api.NamePublish{Label: label, NameTarget: api.NameTarget{Path: numberedPath(number), Lifetime: nameLifetime}}
}

func (c nameCluster) awaitRecord(name string, number int) (record api.NameRecord) {
	c.t.Helper()
	c.until("the record", func() (err error) {
		data, _ := c.dht.NameRecord(context.Background(), name)
		if record, err = ipnsrecord.Verify(name, data); err == nil && record.Value != numberedPath(number) {
			err = fmt.Errorf("it is %+v", record)
		}
		return err
	})
	return record
}

// signElsewhere publishes as another holder of the key would.
func (c nameCluster) signElsewhere(key crypto.PrivKey, name string, number int, sequence uint64) {
	data, err := ipnsrecord.Sign(key, numberedPath(number), sequence, time.Now().Add(time.Hour), 7*time.Second)
	c.must(err)
	c.must(c.dht.PutNameRecord(context.Background(), name, data))
}

// expiries returns when each claim of the namespace a ends.
func (c nameCluster) expiries() map[api.Path]time.Time {
	found := map[api.Path]time.Time{}
	c.must(c.withPinset(c.Leader(), func(pinset *state.Pinset) error {
		for claim, err := range pinset.NewestClaims(context.Background(), api.PinFilter{Namespace: "a"}) {
			if err != nil {
				return err
			}
			found[api.Path("/ipfs/"+claim.ID.Cid.String())] = claim.Options.ExpireAt
		}
		return nil
	}))
	return found
}

// checkTargets requires a claim that outlasts each valid record.
func (c nameCluster) checkTargets() {
	c.t.Helper()
	claims := c.expiries()
	c.dht.mu.Lock()
	defer c.dht.mu.Unlock()
	for path, until := range c.dht.valid {
		if end, pinned := claims[path]; until.After(time.Now()) && (!pinned || !end.IsZero() && end.Before(until)) {
			c.t.Errorf("a record points to %s until %s; pinned: %t, until %s", path, until, pinned, end)
		}
	}
}

// removeAndAwaitCleanup removes the only name, and requires that its pins last as long as its records and then go.
func (c nameCluster) removeAndAwaitCleanup() {
	c.t.Helper()
	wantNames(c, "", "a", removeName, "site")
	time.Sleep(time.Second)
	c.checkTargets()
	c.until("the end of the claims and the record", func() error {
		time.Sleep(5 * time.Second)
		if left := c.expiries(); len(left) > 0 {
			return fmt.Errorf("claims are left: %v", left)
		}
		return c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error { return via.RemoveNamespace(ctx, "a", false) })
	})
}
