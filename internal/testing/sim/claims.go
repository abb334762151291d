package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// outcome is what a client knows about a write.
type outcome int

const (
	refused outcome = iota // it never takes effect
	applied
	inDoubt // it may take effect at any time, or never
)

// claimState is the state in which a write leaves a claim. The zero value means that it does not exist.
type claimState struct {
	name     string // unique for each pin request
	replicas int
	passing  bool        // it expires or is being replaced, so it must go eventually
	mayPass  bool        // it may or may not be being replaced
	until    *claimModel // if set, it must stay until that claim is complete or gone
}

// claimModel holds the states that a claim may have.
type claimModel struct {
	namespace    string
	id           api.ClaimID
	content      int
	acknowledged claimState // after the last acknowledged write
	inDoubt      []claimState
}

func (m *claimModel) String() string {
	return fmt.Sprintf("claim %q of %s on content %d (acknowledged %+v, in doubt %+v)", m.id.Key, m.namespace, m.content,
		m.acknowledged.withoutLink(), m.inDoubt)
}

func (s claimState) withoutLink() claimState {
	s.until = nil
	return s
}

func (m *claimModel) record(state claimState, how outcome) {
	switch how {
	case applied:
		m.acknowledged = state
	case inDoubt:
		m.inDoubt = append(m.inDoubt, state.withoutLink())
	}
}

// find returns the state that explains a claim's name, which is empty if it does not exist. Once the
// cluster has settled, passing claims must be gone.
func (m *claimModel) find(name string, settled bool) (claimState, bool) {
	for _, s := range append([]claimState{m.acknowledged}, m.inDoubt...) {
		if s.name == name && !(settled && s.passing) || name == "" && (s.passing || s.mayPass) {
			return s, true
		}
	}
	return claimState{}, false
}

// stored returns the claim as a pinset has it, or the zero Claim.
func (m *claimModel) stored(pinset *state.Pinset) (api.Claim, error) {
	claims, err := pinset.ClaimsOf(m.namespace, m.id.Cid.Cid)
	if i := slices.IndexFunc(claims, func(claim api.Claim) bool { return claim.ID == m.id }); i >= 0 {
		return claims[i], err
	}
	return api.Claim{}, err
}

// check checks INV-CLAIM against a pinset that has every acknowledged write. It returns the number of
// replicas that the claim needs, which is 0 if it does not exist.
func (m *claimModel) check(pinset *state.Pinset, settled bool) (replicas int, err error) {
	claim, err := m.stored(pinset)
	if err != nil {
		return 0, err
	}
	s, possible := m.find(claim.Options.Name, settled)
	if !possible && claim.ID.Defined() {
		s = m.acknowledged
		possible, err = m.outlivedReplacement(pinset, claim)
	}
	if err != nil {
		return 0, err
	}
	switch {
	case !possible:
		return 0, violated("INV-CLAIM", "%s is stored as %+v", m, claim)
	case claim.ID.Defined():
		return s.replicas, m.checkPin(pinset, claim, s.replicas)
	case s.until != nil && len(m.inDoubt) == 0:
		return 0, m.checkReplacement(pinset, s.until)
	}
	return 0, nil
}

// outlivedReplacement reports whether a replaced claim may have stayed because the cluster removed its
// replacement before that was complete.
func (m *claimModel) outlivedReplacement(pinset *state.Pinset, claim api.Claim) (bool, error) {
	next := m.acknowledged.until
	if next == nil || claim.Options.Name != m.acknowledged.name || claim.ReplacedBy.Defined() {
		return false, nil
	}
	stored, err := next.stored(pinset)
	return !stored.ID.Defined(), err
}

// checkReplacement checks that a replaced claim did not go before next was complete.
func (m *claimModel) checkReplacement(pinset *state.Pinset, next *claimModel) error {
	claim, err := next.stored(pinset)
	if err != nil || m.namespace == api.DefaultNamespace { // there, another replacement makes it pending again
		return err
	}
	if !claim.Pending {
		return nil
	}
	return violated("INV-CLAIM", "%s is gone, but its replacement never completed: %s", m, next)
}

// checkPin checks that the placement record satisfies a claim.
func (m *claimModel) checkPin(pinset *state.Pinset, claim api.Claim, replicas int) error {
	pin, _, err := pinset.Get(m.id.Cid.Cid)
	again, err2 := m.stored(pinset)
	if err != nil || err2 != nil || again.Options.Name != claim.Options.Name {
		return errors.Join(err, err2) // nil if the claim changed between the reads
	}
	expiresEarly := !pin.ExpireAt.IsZero() && (claim.Options.ExpireAt.IsZero() || pin.ExpireAt.Before(claim.Options.ExpireAt))
	if pin.ReplicationFactorMin < replicas || expiresEarly {
		return violated("INV-CLAIM", "%s is stored as %+v, but its pin is %+v", m, claim, pin)
	}
	return nil
}

// withPinset calls do with the pinset of p, once that has every acknowledged write.
func (w *world) withPinset(p *Peer, do func(*state.Pinset) error) error {
	return w.use(p, requestTimeout, func(ctx context.Context, proc *process) error {
		if err := proc.daemon.Cluster().Barrier(ctx); err != nil {
			return err
		}
		return do(proc.daemon.Pinset())
	})
}

// read checks a claim on a random peer, unless a fault prevents that.
func (t *tenant) read(m *claimModel) {
	p := t.world.randomPeer(t.rng)
	err := t.world.withPinset(p, func(pinset *state.Pinset) error {
		_, err := m.check(pinset, false)
		return err
	})
	if found, ok := errors.AsType[violation](err); ok {
		t.world.fail(found.invariant, "at %s on %s: %s", time.Now().Format("15:04:05.000"), p.Name, found.text)
	}
}

// checkNothingToUnpin checks that the claims for which an unpin got not_found may be absent.
func (t *tenant) checkNothingToUnpin(request api.UnpinRequest) {
	for _, m := range t.claims {
		if m.id.Cid != request.Cid || request.Claim != nil && *request.Claim != m.id.Key {
			continue
		}
		if _, possible := m.find("", false); !possible {
			t.world.fail("INV-CLAIM", "unpin %s did not find %s", request.RequestID, m)
		}
	}
}

// adoptClaims adds the claims that exist before the workload starts to the model.
func (t *tenant) adoptClaims(p *Peer) {
	t.world.must(t.world.withPinset(p, func(pinset *state.Pinset) error {
		for _, content := range t.contents {
			claims, err := pinset.ClaimsOf(t.namespace, Cid(content).Cid)
			if err != nil {
				return err
			}
			for _, claim := range claims {
				t.claim(content, claim.ID.Key).record(claimState{name: claim.Options.Name, replicas: claim.Options.ReplicationFactorMin}, applied)
			}
		}
		return nil
	}))
}

// checkQuotas checks the part of INV-USAGE that holds at all times, on every running peer.
func (w *world) checkQuotas() {
	for _, p := range w.Peers() {
		_ = w.use(p, requestTimeout, func(_ context.Context, proc *process) error { // fails if p is down
			for _, n := range proc.daemon.Pinset().Namespaces() {
				if q := n.Quota; q.MaxPins > 0 && exceedsPins(proc.daemon.Pinset(), n) || q.MaxPending > 0 && n.Usage.Pending > q.MaxPending {
					w.fail("INV-USAGE", "on %s, namespace %s uses %+v with the quota %+v", p.Name, n.Name, n.Usage, q)
				}
			}
			return nil
		})
	}
}

// exceedsPins reports whether a namespace has more claims than its quota allows. A claim and the entry that its
// shorter expiry has left in the trash are one.
func exceedsPins(pinset *state.Pinset, n api.Namespace) bool {
	if n.Trash.Pins == 0 || n.Usage.Pins+n.Trash.Pins <= n.Quota.MaxPins {
		return n.Usage.Pins > n.Quota.MaxPins
	}
	applied, ids := pinset.Applied(), map[api.ClaimID]bool{}
	for content := -sharedContent; content < 0; content++ {
		for _, name := range []string{n.Name, trash.Of(n.Name)} {
			claims, _ := pinset.ClaimsOf(name, Cid(content).Cid) // fails if the peer has crashed
			for _, claim := range claims {
				ids[claim.ID] = true
			}
		}
	}
	return uint64(len(ids)) > n.Quota.MaxPins && pinset.Applied() == applied
}

// End stops the clients, lets the cluster settle and checks the claims and the usage. It then removes
// one namespace and checks that the others keep their content through a garbage collection, when it
// cannot be fetched again.
func (w *Tenants) End() {
	c := w.cluster
	c.t.Helper()
	w.halt()
	if c.t.Failed() {
		return
	}
	c.Heal()
	c.Start()
	time.Sleep(longestExpiry + requestTimeout) // requests in doubt have arrived by then
	c.until("the removal of oversized claims", w.removeOversized)
	if w.settle(); c.t.Failed() {
		return
	}
	for _, p := range c.Peers() {
		c.nodes.Cut(c.Origin.ID(), p.IPFS, true)
		c.nodes.Cut(p.IPFS, c.Origin.ID(), true)
	}
	w.removeNamespace(quotas[1+c.newRand().IntN(len(quotas)-1)].Name)
	c.AwaitSettled()
	for _, p := range c.members() {
		c.until("a collection on "+p.Name, func() error { return c.collect(p) })
	}
	if err := w.checkSettled(); err != nil {
		c.t.Errorf("seed %d: after a collection: %v", c.options.Seed, err)
	}
}

// removeOversized unpins the pending claims that the byte quota does not allow to complete.
func (w *Tenants) removeOversized() (err error) {
	for _, client := range w.clients {
		for _, m := range client.claims {
			var claim api.Claim
			failed := w.cluster.withPinset(w.cluster.members()[0], func(pinset *state.Pinset) (err error) {
				claim, err = m.stored(pinset)
				return err
			})
			if failed != nil {
				return failed
			}
			if claim.Pending && claim.Limit > 0 && claim.Limit < contentBytes(m.content) {
				client.unpin(m)
				err = fmt.Errorf("%s was still there", m)
			}
		}
	}
	return err
}

// settle waits until the pins are stored, their sizes are known, and passing claims are gone.
func (w *Tenants) settle() {
	c := w.cluster
	c.t.Helper()
	if c.AwaitSettled(); c.t.Failed() {
		return
	}
	c.until("the claims to settle", w.checkSettled)
}

func (w *Tenants) removeNamespace(name string) {
	c := w.cluster
	c.t.Helper()
	c.until("the removal of namespace "+name, func() error {
		return c.Use(c.members()[0], time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
			if err := via.RemoveNamespace(ctx, name, true); !errors.Is(err, api.ErrNotFound) {
				return err
			}
			return nil
		})
	})
	for _, client := range w.clients {
		for _, m := range client.claims {
			if m.namespace == name {
				m.acknowledged, m.inDoubt = claimState{}, nil
			}
		}
	}
}

// checkSettled checks INV-CLAIM and INV-USAGE on every member of a settled cluster.
func (w *Tenants) checkSettled() error {
	for _, p := range w.cluster.members() {
		if err := w.cluster.withPinset(p, w.checkPinset); err != nil {
			return fmt.Errorf("%s: %w", p.Name, err)
		}
	}
	return nil
}

func (w *Tenants) checkPinset(pinset *state.Pinset) error {
	recount, claimed := map[string]api.NamespaceUsage{}, map[int]bool{}
	trashed, err := w.checkTrash(pinset, claimed)
	if err != nil {
		return err
	}
	recount[trashNamespace] = api.NamespaceUsage{Bytes: trashed}
	for _, client := range w.clients {
		for _, m := range client.claims {
			replicas, err := m.check(pinset, true)
			if err != nil {
				return err
			}
			if replicas == 0 {
				continue
			}
			if err := w.checkCopies(m, replicas); err != nil {
				return err
			}
			usage := recount[m.namespace]
			usage.Pins++
			usage.Bytes += contentBytes(m.content)
			recount[m.namespace], claimed[m.content] = usage, true
		}
	}
	for _, n := range pinset.Namespaces() {
		if n.Name != api.DefaultNamespace && n.Usage != recount[n.Name] {
			return violated("INV-USAGE", "namespace %s counts %+v, but its claims add up to %+v", n.Name, n.Usage, recount[n.Name])
		}
	}
	for content := -sharedContent; content < 0; content++ {
		if pin, exists, err := pinset.Get(Cid(content).Cid); err == nil && exists && !claimed[content] {
			return violated("INV-CLAIM", "content %d has no claim, but is pinned as %+v", content, pin)
		}
	}
	var problems []error
	_, err = pinset.Check(context.Background(), func(problem string) { problems = append(problems, violated("INV-USAGE", "%s", problem)) })
	return errors.Join(append(problems, err)...)
}

// checkCopies checks that enough members have pinned the intact content of a claim.
func (w *Tenants) checkCopies(m *claimModel, replicas int) error {
	members, copies := w.cluster.members(), 0
	for _, p := range members {
		if p.Disk.Has(m.id.Cid.Cid) && slices.Contains(p.Disk.Pins(), m.id.Cid.Cid) {
			copies++
		}
	}
	if copies < min(replicas, len(members)) {
		return violated("INV-CLAIM", "%s has %d copies", m, copies)
	}
	return nil
}
