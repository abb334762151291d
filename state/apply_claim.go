package state

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// claimChange is a claim before and after a command. nil means that it does not exist.
type claimChange struct {
	old, next *statepb.Claim
	// The layout.NameExcess of the namespace that pays for the claim, before and after this change.
	oldExcess, nextExcess uint64
	moves                 bool // it is one half of a move into or out of the trash
}

// applyTo makes the change to the claims on its CID, in place, and returns it with its effect on the excess.
func (c claimChange) applyTo(claims []*statepb.Claim, version uint32) (claimChange, []*statepb.Claim) {
	payer := layout.PayerOf(c.claim())
	c.oldExcess = layout.NameExcess(claims, payer, version)
	switch i := findClaim(claims, c.claim().Namespace, c.claim().Key); {
	case i < 0:
		claims = append(claims, c.next)
	case c.next == nil:
		claims = slices.Delete(claims, i, i+1)
	default:
		claims[i] = c.next
	}
	c.nextExcess = layout.NameExcess(claims, payer, version)
	return c, claims
}

// claim returns the claim after the change or, if it is deleted, before it.
func (c claimChange) claim() *statepb.Claim {
	if c.next != nil {
		return c.next
	}
	return c.old
}

// claimPlan is the effect of a ClaimOp on the claims on its CID.
type claimPlan struct {
	before, after []*statepb.Claim
	changes       []claimChange // the deletions, then the puts
	unpin         bool
}

// claim applies a ClaimCommand. It writes nothing until every check has passed.
func (t *tx) claim(op *statepb.ClaimOp, s *txPin) (Result, error) {
	if s.invalid != nil {
		return reject(api.CodeInvalid, "cannot claim an invalid CID: %w", s.invalid), nil
	}
	// A command that marks a claim as replaced counts as an unpin; its retry may find the claim gone.
	unpin := len(op.Put) == 0 || len(op.Put[len(op.Put)-1].ReplacedBy) > 0 || movesToTrash(op)
	if first, repeated, err := t.previousResult(op.Request, s, unpin); repeated || err != nil {
		return first, err
	}
	old, err := t.pins.stored(s)
	if err != nil {
		return Result{}, err
	}
	before, err := t.claimsOn(s, old)
	if err != nil {
		return Result{}, err
	}
	if old != nil && !old.Claimed && !layout.IsShard(old) {
		before = []*statepb.Claim{layout.PlainClaim(old)}
	}
	exists := func(ref *statepb.ClaimRef) bool { return findClaim(before, ref.Namespace, ref.Key) >= 0 }
	if len(op.Put) == 0 && !slices.ContainsFunc(op.Delete, exists) {
		t.requests.record(op.Request, s, nil, nil, true)
		return notPinned(s.c), nil
	}
	if layout.IsShard(old) {
		return reject(api.CodeInvalid, "%s is a shard of other content and cannot be pinned by itself; pin the CID of that content", s.c), nil
	}
	if old.GetRevision() != op.Expect {
		return conflict(s.c, op.Expect, old.GetRevision()), nil
	}
	if len(op.Successor) > 0 {
		if result, err := t.checkSuccessor(op); result.Err != nil || err != nil {
			return result, err
		}
	}
	changes, after, refused := planClaims(s.c, op, before, t.version())
	if refused == nil {
		refused = t.checkClaims(s.c, op, old, changes, after)
	}
	if refused != nil {
		return Result{Err: refused}, nil
	}
	if op.Pin != nil {
		op.Pin.ShardOf = nil
		if result, err := t.setSharding(s, old, op.Pin, op.Sharding); result.Err != nil || err != nil {
			return result, err
		}
	}
	return t.writeClaims(op, s, old, claimPlan{before: before, after: after, changes: changes, unpin: unpin})
}

// checkSuccessor rejects op unless the other pin that it names has the expected revision (INV-REPLACE).
func (t *tx) checkSuccessor(op *statepb.ClaimOp) (Result, error) {
	c, err := cid.Cast(op.Successor)
	if err != nil {
		return reject(api.CodeInvalid, "the successor of a claim has an invalid CID: %w", err), nil
	}
	pin, err := t.pins.stored(t.pins.find(c))
	if err != nil || pin.GetRevision() == op.SuccessorRevision {
		return Result{}, err
	}
	return conflict(c, op.SuccessorRevision, pin.GetRevision()), nil
}

func findClaim(claims []*statepb.Claim, namespace, key []byte) int {
	return slices.IndexFunc(claims, func(c *statepb.Claim) bool { return bytes.Equal(c.Namespace, namespace) && bytes.Equal(c.Key, key) })
}

// claimsIn returns those of claims that belong to namespace.
func claimsIn(claims []*statepb.Claim, namespace []byte) (out []*statepb.Claim) {
	for _, claim := range claims {
		if bytes.Equal(claim.Namespace, namespace) {
			out = append(out, claim)
		}
	}
	return out
}

// planClaims returns the changes that op makes and the claims that remain. It converts op.Put in place
// to the stored form.
func planClaims(c cid.Cid, op *statepb.ClaimOp, before []*statepb.Claim, version uint32) (changes []claimChange, after []*statepb.Claim, _ *api.Error) {
	after = slices.Clone(before)
	add := func(change claimChange) {
		change, after = change.applyTo(after, version)
		changes = append(changes, change)
	}
	for _, ref := range op.Delete {
		i := findClaim(after, ref.Namespace, ref.Key)
		if i < 0 {
			return nil, nil, notPinned(c).Err
		}
		add(claimChange{old: after[i]})
	}
	for n, claim := range op.Put {
		i := findClaim(after, claim.Namespace, claim.Key)
		if findClaim(op.Put[:n], claim.Namespace, claim.Key) >= 0 || i < 0 && findClaim(before, claim.Namespace, claim.Key) >= 0 {
			return nil, nil, api.Errorf(api.CodeInvalid, "a command changes the same claim on %s twice", c)
		}
		claim.Options, claim.Measured = layout.OptionsOf(claim.Options), false
		if claim.Options.Timestamp == nil {
			claim.Options.Timestamp = &op.At
		}
		if i < 0 {
			add(claimChange{next: claim})
			continue
		}
		// Keep a measured size that the leader may not have seen: setting it does not change the pin's
		// revision, so op.Expect cannot detect that.
		if old := after[i]; old.Measured && old.Options.Mode == claim.Options.Mode && (claim.Pending || claim.Bytes == old.Bytes) {
			claim.Pending, claim.Bytes, claim.Measured = false, old.Bytes, true
		}
		add(claimChange{old: after[i], next: claim})
	}
	return changes, after, nil
}

// checkClaims returns the reason why op is rejected, or nil.
func (t *tx) checkClaims(c cid.Cid, op *statepb.ClaimOp, old *statepb.Pin, changes []claimChange, after []*statepb.Claim) *api.Error {
	for _, claim := range op.Put {
		name := string(claim.Namespace)
		if layout.InTrash(claim) {
			name = trash.Owner(name)
		}
		if !t.namespaces.exists(name) {
			return unknownNamespace(name)
		}
		if err := t.validateClaim(claim); err != nil {
			return api.Errorf(api.CodeInvalid, "invalid claim on %s: %w", c, err)
		}
	}
	switch {
	case op.Pin == nil && len(after) > 0: // INV-CLAIM
		return api.Errorf(api.CodeInvalid, "cannot remove pin %s, because claims on it remain", c)
	case op.Pin != nil && len(after) == 0:
		return api.Errorf(api.CodeInvalid, "cannot keep pin %s, because no claim on it remains", c)
	case op.Pin != nil:
		if refused := t.checkPin(c, op.Pin, old, after); refused != nil {
			return refused
		}
	}
	for n, claim := range op.Put {
		if len(claimsIn(op.Put[:n], claim.Namespace)) > 0 {
			continue // this namespace's quota was already checked
		}
		if refused := t.checkQuota(trash.Owner(string(claim.Namespace)), changes, op.NoQuota); refused != nil {
			return refused
		}
	}
	return nil
}

// validateClaim checks that readers will be able to parse a claim's replacement CID and options.
func (t *tx) validateClaim(claim *statepb.Claim) error {
	if len(claim.ReplacedBy) > 0 {
		if _, _, err := cid.CidFromBytes(claim.ReplacedBy); err != nil {
			return fmt.Errorf("parse the CID of the claim that replaces it: %w", err)
		}
	}
	return cmp.Or(validateTrashed(claim, t.version()), t.validatePin(claim.Options), api.Form(claim.Form).Validate())
}

// writeClaims carries out a ClaimOp that has passed its checks.
func (t *tx) writeClaims(op *statepb.ClaimOp, s *txPin, old *statepb.Pin, plan claimPlan) (Result, error) {
	subject := plan.changes[0].old
	if len(op.Put) > 0 && !movesToTrash(op) {
		subject = op.Put[len(op.Put)-1]
	}
	if old != nil && !old.Claimed {
		if _, err := t.writeClaim(s.cidBytes(), claimChange{next: plan.before[0]}, op.At); err != nil {
			return Result{}, err
		}
	}
	if err := t.writeChangedClaims(op, s, plan, subject); err != nil {
		return Result{}, err
	}
	t.countCIDs(plan)
	s.owners = make([]layout.ClaimRef, len(plan.after))
	for i, claim := range plan.after {
		s.owners[i] = layout.RefOf(claim)
	}
	result := Result{cid: s.c, pin: op.Pin, claim: subject, visible: claimsIn(plan.after, subject.Namespace)}
	if len(result.visible) == 0 {
		result.visible = claimsIn(plan.before, subject.Namespace)
	}
	if op.Pin == nil {
		if err := t.updateDerived(s, old, nil); err != nil {
			return Result{}, err
		}
		t.requests.record(op.Request, s, s.value, subject, plan.unpin)
		result.pin, result.peers = old, t.peers.ids
		return result, t.pins.remove(s)
	}
	if err := t.storePin(s, old, op.Pin, plan.after, &op.At); err != nil {
		return Result{}, err
	}
	t.requests.record(op.Request, s, s.value, subject, plan.unpin)
	result.peers = t.peers.ids
	return result, nil
}

// writeChangedClaims makes the changes of a plan, with their events, audit records and entries in the change feeds.
func (t *tx) writeChangedClaims(op *statepb.ClaimOp, s *txPin, plan claimPlan, subject *statepb.Claim) error {
	// A move into or out of the trash is one change for the quota and the audit log.
	moves, owner := movesClaims(op, plan.changes), trash.Owner(string(subject.Namespace))
	if moves {
		before := t.quotasOf(owner)
		defer func() { t.quotasChanged(owner, before, t.quotasOf(owner), op.At) }()
	}
	for _, change := range plan.changes {
		change.moves = moves
		t.claimChanged(s.cidBytes(), change, op, change.next == subject && !plan.unpin)
		differs, err := t.writeClaim(s.cidBytes(), change, op.At)
		if err != nil {
			return err
		}
		if claim := change.claim(); (differs || claim == subject) && !(moves && layout.InTrash(claim)) {
			t.markChangedFor(s, string(claim.Namespace))
			if change.next == nil || bytes.Equal(claim.Namespace, subject.Namespace) {
				t.audit.add(op.By, trash.Owner(string(claim.Namespace)), op.At, s.cidBytes(), claim.Key)
			}
		}
	}
	return nil
}

// writeClaim stores or deletes a claim on the binary CID c and updates its indexes and usage
// counters (INV-USAGE). It reports whether the stored value changed.
func (t *tx) writeClaim(c []byte, change claimChange, at int64) (differs bool, err error) {
	if change.next != nil {
		if err := checkEnums(change.next.Options); err != nil {
			return false, fmt.Errorf("store a claim on %x: %w", c, err)
		}
	}
	old, next := layout.ClaimValue(change.old), layout.ClaimValue(change.next)
	if bytes.Equal(old, next) {
		return false, nil
	}
	ref := layout.RefOf(change.claim())
	if err := t.records.replace(layout.ClaimKey(c, ref), old, next); err != nil {
		return false, err
	}
	if err := t.countClaim(ref.Namespace, change, at); err != nil {
		return false, err
	}
	t.oldKeys.FillClaim(c, change.old)
	t.newKeys.FillClaim(c, change.next)
	return true, t.oldKeys.WriteDiff(&t.newKeys, t.indexes.For)
}

// claimsOn returns the claim records on pin, which may be nil. It reads nothing unless pin.Claimed is set.
func (t *tx) claimsOn(s *txPin, pin *statepb.Pin) (claims []*statepb.Claim, err error) {
	if !pin.GetClaimed() {
		return nil, nil
	}
	if s.owners == nil {
		if s.owners, err = layout.LoadRefs(t.g.db, s.cidBytes()); err != nil {
			return nil, err
		}
	}
	if len(s.owners) == 0 {
		return nil, fmt.Errorf("the claims on pin %s are missing", s.c)
	}
	return layout.ReadClaims(t.g.db, s.c, s.owners, t.records.written)
}

// storedClaim returns a new copy of a claim on the binary CID c, or nil if there is none.
func (t *tx) storedClaim(c []byte, ref layout.ClaimRef) (*statepb.Claim, error) {
	value, err := t.records.get(layout.ClaimKey(c, ref))
	if value == nil || err != nil {
		return nil, err
	}
	return layout.DecodeClaim(ref, value)
}

// repeatClaim adds the claims to the result of a retried ClaimOp. subject is the encoded claim that
// the first attempt stored or removed.
func (t *tx) repeatClaim(result *Result, s *txPin, subject []byte) error {
	result.claim = &statepb.Claim{}
	if err := result.claim.UnmarshalVTUnsafe(subject); err != nil {
		return fmt.Errorf("decode the recorded claim on %s: %w", s.c, err)
	}
	result.visible = []*statepb.Claim{result.claim}
	pin, err := t.pins.stored(s)
	if err != nil || pin.GetRevision() != result.pin.GetRevision() {
		return err
	}
	claims, err := t.claimsOn(s, pin)
	if own := claimsIn(claims, result.claim.Namespace); len(own) > 0 {
		result.visible = own
	}
	return err
}

// setSizes applies a SetSizesCommand.
func (t *tx) setSizes(op *statepb.SetSizesOp) error {
	for _, size := range op.Sizes {
		ref := layout.ClaimRef{Namespace: string(size.Namespace), Key: string(size.Key)}
		// Only a valid CID and namespace make the claim's key unambiguous.
		c, err := cid.Cast(size.Cid)
		if err != nil || !t.namespaces.exists(ref.Namespace) {
			continue
		}
		old, err := t.storedClaim(size.Cid, ref)
		if err != nil {
			return err
		}
		if !old.GetPending() || old.Options.Mode != size.Mode {
			continue
		}
		next := &statepb.Claim{Namespace: old.Namespace, Key: old.Key, Options: old.Options, Creator: old.Creator,
			Bytes: size.Bytes, Limit: old.Limit, ReplacedBy: old.ReplacedBy, Fallback: old.Fallback, Form: old.Form, Measured: true}
		if namespace := t.namespaces.get(ref.Namespace); namespace != nil {
			next.Bytes = min(next.Bytes, math.MaxUint64-(namespace.Bytes-layout.OwnCharge(old, t.version()))) // the counter must not wrap
		}
		change, err := t.resize(c, old, next)
		if err == nil {
			_, err = t.writeClaim(size.Cid, change, op.At)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
