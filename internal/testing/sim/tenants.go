package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// sharedContent is the number of CIDs that the namespaces compete for. They are the contents -1 to
// -sharedContent, which differ in size.
const sharedContent = 6

// clientsPerNamespace clients compete for a namespace's quota. Each has its own CIDs within the
// namespace, so that it knows what its claims may be.
const clientsPerNamespace = 2

// longestExpiry is the latest that a claim expires after it was requested.
const longestExpiry = 30 * time.Second

// quotas are the namespaces of the workload.
var quotas = []api.Namespace{
	{Name: api.DefaultNamespace},
	{Name: "few-pins", Quota: api.Quota{MaxPins: 4}},
	{Name: "few-bytes", Quota: api.Quota{MaxBytes: 5 * blockBytes, MaxPending: 2}},
	{Name: trashNamespace, Quota: api.Quota{MaxPins: 12, MaxReplication: 2}},
}

// Tenants is a workload in which clients of several namespaces pin, unpin and replace the same CIDs
// and let them expire. It checks INV-CLAIM, INV-USAGE and INV-TRASH.
type Tenants struct {
	cluster *Cluster
	clients []*tenant
	running sync.WaitGroup
	stop    chan struct{}
}

// BeginTenants creates the namespaces and starts their clients. The cluster must be healthy.
func (c *Cluster) BeginTenants() *Tenants {
	c.t.Helper()
	w := &Tenants{cluster: c, stop: make(chan struct{})}
	for _, namespace := range quotas {
		c.createNamespace(namespace)
		for first := range clientsPerNamespace {
			client := &tenant{world: c.world, namespace: namespace.Name, rng: c.newRand(), name: fmt.Sprint(namespace.Name, first),
				unpinsInDoubt: map[int]bool{}, outcomes: map[string]int{}}
			for n := first; n < sharedContent; n += clientsPerNamespace {
				client.contents = append(client.contents, -1-n)
			}
			client.adoptClaims(c.Leader())
			w.clients = append(w.clients, client)
		}
	}
	for n := range sharedContent {
		c.Publish(-1 - n)
	}
	c.tenants = w
	for _, client := range w.clients {
		w.every(time.Second, client.rng, client.step)
	}
	w.every(200*time.Millisecond, c.newRand(), c.checkQuotas)
	rng := c.newRand()
	w.every(20*time.Second, rng, func() { _ = c.collect(c.randomPeer(rng)) }) // faults may prevent it
	return w
}

func (c *Cluster) createNamespace(namespace api.Namespace) {
	c.t.Helper()
	if namespace.Name == api.DefaultNamespace {
		return
	}
	q := namespace.Quota
	change := api.NamespaceChange{MaxBytes: &q.MaxBytes, MaxPins: &q.MaxPins, MaxPending: &q.MaxPending, MaxReplication: &q.MaxReplication}
	if namespace.Name == trashNamespace {
		change.TrashSeconds = new(uint64(api.MaxTrashSeconds))
	}
	c.until("namespace "+namespace.Name, func() error {
		return c.Use(c.members()[0], requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.CreateNamespace(ctx, namespace.Name, change)
			return err
		})
	})
}

// collect runs a garbage collection on one peer.
func (w *world) collect(p *Peer) error {
	return w.Use(p, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		return via.CollectGarbage(ctx, func(api.RepoGCKey) {})
	})
}

// every calls do after random delays of at most pause, until the workload stops.
func (w *Tenants) every(pause time.Duration, rng *rand.Rand, do func()) {
	w.running.Go(func() {
		for {
			select {
			case <-w.stop:
				return
			case <-time.After(time.Duration(rng.Int64N(int64(pause)))):
				do()
			}
		}
	})
}

// halt stops the clients and waits for them.
func (w *Tenants) halt() {
	close(w.stop)
	w.running.Wait()
	w.cluster.tenants = nil
}

// Count returns how many requests had an outcome such as "pin ok" or "pin over_quota". Call it after End.
func (w *Tenants) Count(outcome string) (n int) {
	for _, client := range w.clients {
		n += client.outcomes[outcome]
	}
	return n
}

// tenant is one client of a namespace. It sends one request at a time.
type tenant struct {
	world     *world
	name      string
	namespace string
	contents  []int
	rng       *rand.Rand

	requests      int
	claims        []*claimModel // every claim that the client ever requested
	unpinsInDoubt map[int]bool  // contents whose claims an unanswered request may remove at any time
	outcomes      map[string]int
}

// step sends a random request, then reads a claim.
func (t *tenant) step() {
	content := t.contents[t.rng.IntN(len(t.contents))]
	switch roll, old := t.rng.IntN(20), t.randomLiveClaim(); {
	case roll < 4:
		t.pin(t.claim(content, ""))
	case roll < 9 || old == nil:
		t.pin(t.newClaim(content))
	case roll < 12:
		if next := t.newClaim(content); t.pin(next) {
			t.replace(old, next)
		}
	case roll < 19:
		t.unpinAndRestore(old)
	default:
		t.unpinAll(content)
	}
	if len(t.claims) > 0 {
		t.read(t.claims[len(t.claims)-1-t.rng.IntN(min(len(t.claims), 20))])
	}
	if live := t.randomLiveClaim(); live != nil {
		t.read(live)
	}
}

// claim returns the model of a claim, which it creates if needed.
func (t *tenant) claim(content int, key string) *claimModel {
	id := api.ClaimID{Cid: Cid(content), Key: key}
	for _, m := range t.claims {
		if m.id == id {
			return m
		}
	}
	m := &claimModel{namespace: t.namespace, id: id, content: content}
	if t.unpinsInDoubt[content] {
		m.record(claimState{}, inDoubt)
	}
	t.claims = append(t.claims, m)
	return m
}

// newClaim returns the model of a claim with a new key, like a request to the Pinning Service API.
func (t *tenant) newClaim(content int) *claimModel {
	return t.claim(content, fmt.Sprint("k", len(t.claims)))
}

// randomLiveClaim returns a claim that was acknowledged and not removed, or nil.
func (t *tenant) randomLiveClaim() *claimModel {
	var live []*claimModel
	for _, m := range t.claims {
		if m.acknowledged.name != "" && !m.acknowledged.passing {
			live = append(live, m)
		}
	}
	if len(live) == 0 {
		return nil
	}
	return live[t.rng.IntN(len(live))]
}

// pin writes a claim with random options and reports whether that was acknowledged.
func (t *tenant) pin(m *claimModel) bool {
	id := t.newRequestID()
	options := api.PinOptions{Name: id, Origins: t.world.Origin.addresses(), ReplicationFactorMax: 1 + t.rng.IntN(3)}
	options.ReplicationFactorMin = 1 + t.rng.IntN(options.ReplicationFactorMax)
	if t.rng.IntN(4) == 0 {
		options.ExpireAt = time.Now().Add(time.Second + time.Duration(t.rng.Int64N(int64(longestExpiry-time.Second))))
	}
	outcome := t.send("pin", func(ctx context.Context, via *cluster.Cluster) (api.PinResult, error) {
		result, err := via.Pin(ctx, api.PinRequest{Cid: m.id.Cid, Claim: m.id.Key, Options: options, RequestID: id})
		if err == nil && result.Claim != nil && (result.Claim.ID != m.id || result.Claim.Options.Name != id) {
			t.world.fail("INV-ANSWER", "request %s for %s was answered with the claim %+v", id, m, result.Claim)
		}
		return result, err
	})
	m.record(claimState{name: id, replicas: options.ReplicationFactorMin, passing: !options.ExpireAt.IsZero()}, outcome)
	return outcome == applied
}

func (t *tenant) unpin(m *claimModel) {
	m.record(claimState{}, t.sendUnpin("unpin", api.UnpinRequest{Cid: m.id.Cid, Claim: &m.id.Key}))
}

// unpinAll removes all of the namespace's claims on a CID, as the REST API does.
func (t *tenant) unpinAll(content int) {
	outcome := t.sendUnpin("unpin", api.UnpinRequest{Cid: Cid(content)})
	t.unpinsInDoubt[content] = t.unpinsInDoubt[content] || outcome == inDoubt
	for _, m := range t.claims {
		if m.content == content {
			m.record(claimState{}, outcome)
		}
	}
}

// replace has old removed once next is complete.
func (t *tenant) replace(old, next *claimModel) {
	outcome := t.sendUnpin("replace", api.UnpinRequest{Cid: old.id.Cid, Claim: &old.id.Key, After: &next.id})
	replaced := old.acknowledged
	replaced.passing, replaced.until = true, next
	old.record(replaced, outcome)
	if outcome == applied { // it may also have marked the claim that an unanswered pin wrote
		for i := range old.inDoubt {
			old.inDoubt[i].mayPass = true
		}
	}
}

// sendUnpin sends an unpin. Finding nothing to remove counts as success.
func (t *tenant) sendUnpin(what string, request api.UnpinRequest) outcome {
	request.RequestID = t.newRequestID()
	return t.send(what, func(ctx context.Context, via *cluster.Cluster) (api.PinResult, error) {
		result, err := via.Unpin(ctx, request)
		if errors.Is(err, api.ErrNotFound) {
			t.checkNothingToUnpin(request)
			return result, nil
		}
		return result, err
	})
}

func (t *tenant) newRequestID() string {
	t.requests++
	return fmt.Sprint(t.name, "-", t.requests)
}

// send makes a write in the client's namespace through random peers, with retries.
func (t *tenant) send(what string, write func(context.Context, *cluster.Cluster) (api.PinResult, error)) outcome {
	result := refused
	for attempt := range attempts {
		p := t.world.randomPeer(t.rng)
		if !p.up() {
			continue
		}
		var index uint64
		err := t.world.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			done, err := write(api.WithCaller(ctx, api.Caller{Namespace: t.namespace}), via)
			index = done.Index
			return err
		})
		if err == nil {
			t.world.acks.add(index)
			t.outcomes[what+" ok"]++
			return applied
		}
		code := api.CodeOf(err)
		t.outcomes[what+" "+string(code)]++
		if !hadNoEffect(err) {
			result = inDoubt
		}
		if code == api.CodeOverQuota || attempt > 0 && t.rng.IntN(4) == 0 {
			break
		}
		time.Sleep(time.Duration(t.rng.Int64N(int64(time.Second))))
	}
	return result
}
