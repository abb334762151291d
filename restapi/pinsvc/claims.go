package pinsvc

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"

	"github.com/gorilla/mux"
)

// The handlers in this file store each pin request as its own api.Claim, whose ID is the requestid.

// byVersion returns a handler that calls withClaims if the cluster's version can store several
// requests (claims) per CID, and perCid otherwise.
func (s *server) byVersion(withClaims, perCid http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s.claims != nil && !s.claims.ClaimsEnabled() && strings.Contains(mux.Vars(r)["requestid"], ".") {
			// Only a cluster with claims issues a request ID with a dot, so this peer may be lagging: catch up.
			// If that fails, the handler gets the same error.
			_ = s.catchUp(r.Context())
		}
		if s.claims != nil && s.claims.ClaimsEnabled() {
			withClaims(w, r)
		} else {
			perCid(w, r)
		}
	}
}

// claimKey derives the key of a claim from an idempotency ID, so that a retry gets the same requestid.
func claimKey(id string) string {
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:8])
}

func (s *server) createClaim(w http.ResponseWriter, r *http.Request) {
	body, options, id, err := readPin(w, r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	result, err := s.service.Pin(r.Context(), api.PinRequest{Cid: body.Cid, Options: options, RequestID: id, Claim: claimKey(id)})
	if err != nil {
		s.fail(w, r, err)
		return
	}
	route.Warn(w.Header(), result.Warning)
	if result.Claim == nil { // this retries a request first made before the cluster was upgraded to support claims
		s.respond(w, r, http.StatusAccepted, s.statusOf(r.Context(), result.Pin))
		return
	}
	s.respond(w, r, http.StatusAccepted, s.acceptedStatus(r.Context(), *result.Claim))
}

// acceptedStatus returns the status of a committed claim. If that cannot be read, the claim is reported as queued.
func (s *server) acceptedStatus(ctx context.Context, claim api.Claim) pinStatus {
	found, err := s.claims.ClaimStatus(ctx, claim)
	if err != nil {
		found = api.FoundPin{Pin: api.Pin{PinOptions: claim.Options, Cid: claim.ID.Cid, Timestamp: claim.Created}, Claim: claim.ID.Key}
	}
	return newStatus(found)
}

func (s *server) getClaim(w http.ResponseWriter, r *http.Request) {
	claim, err := s.findClaim(r, api.ClaimID{})
	if err != nil {
		s.fail(w, r, err)
		return
	}
	found, err := s.claims.ClaimStatus(r.Context(), claim)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	s.respond(w, r, http.StatusOK, newStatus(found))
}

func (s *server) removeClaim(w http.ResponseWriter, r *http.Request) {
	claim, err := s.findClaim(r, api.ClaimID{})
	if err != nil {
		s.fail(w, r, err)
		return
	}
	id, err := requestID(r, pinBody{})
	if err == nil && claim.ID.Key == "" && !claim.Options.Protect {
		err = s.discardReplaced(r.Context(), claim.ID.Cid)
	}
	var removed api.PinResult
	if err == nil {
		removed, err = s.service.Unpin(r.Context(), api.UnpinRequest{Cid: claim.ID.Cid, Claim: &claim.ID.Key, RequestID: id})
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	route.Warn(w.Header(), removed.Warning)
	w.WriteHeader(http.StatusAccepted)
}

// replaceClaim serves a replace request: it writes the new claim and marks the old one as replaced.
// That hides the old one at once, and the leader removes it when the new one is pinned or removed.
func (s *server) replaceClaim(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	body, options, id, err := readPin(w, r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	nextID := api.ClaimID{Cid: body.Cid, Key: claimKey(id)}
	old, err := s.findClaim(r, nextID)
	if errors.Is(err, api.ErrNotFound) { // an earlier attempt at this request may have finished
		claims, _ := s.claims.ClaimsOn(ctx, nextID.Cid)
		if i := slices.IndexFunc(claims, func(c api.Claim) bool { return c.ID == nextID && !isReplaced(c) }); i >= 0 {
			s.respond(w, r, http.StatusAccepted, s.acceptedStatus(ctx, claims[i]))
			return
		}
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if old.Options.Protect && old.ID.Cid != nextID.Cid {
		s.fail(w, r, errProtected(old.ID.Cid))
		return
	}
	inheritOptions(&options, old.Options)
	if asked := options; !reduction.Permitted(api.CallerOf(ctx), false, old.Options.Protect) {
		if reduction.KeepCopies(&options, &old.Options); reduction.FewerCopies(&asked, &options) {
			route.Warn(w.Header(), reduction.Warning(api.CallerOf(ctx), nextID, &options))
		}
	}
	if caller := api.CallerOf(ctx); caller.May(api.ScopeAdmin) { // only administrators may name peers
		if view, err := s.service.Allocation(ctx, old.ID.Cid); err == nil {
			options.Prefer = s.holders(ctx, view)
		}
	}
	result, err := s.service.Pin(ctx, api.PinRequest{Cid: nextID.Cid, Options: options, RequestID: id + "/pin", Claim: nextID.Key, Replacing: old.ID.Cid == nextID.Cid, Replaces: &old.ID})
	if err == nil && result.Claim == nil {
		err = api.Errorf(api.CodeConflict, "this request was first made before the cluster was upgraded; repeat it with a new Idempotency-Key")
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	// Force is safe: the old request is protected here only if the new one has the same CID and has
	// inherited the protection.
	replaced, err := s.service.Unpin(ctx, api.UnpinRequest{Cid: old.ID.Cid, Claim: &old.ID.Key, After: &nextID, Force: old.Options.Protect,
		RequestID: id + "/unpin"})
	if err != nil && !errors.Is(err, api.ErrNotFound) {
		e := api.AsError(err)
		s.fail(w, r, api.Errorf(e.Code, "pin request %s was created, but the request that it replaces, %s, was not removed: %s", nextID, old.ID, e.Message))
		return
	}
	if old.ID.Cid != nextID.Cid {
		route.Warn(w.Header(), replaced.Warning)
	}
	if claims, _ := s.claims.ClaimsOn(ctx, nextID.Cid); slices.ContainsFunc(claims, func(c api.Claim) bool { return c.ID != nextID && !isReplaced(c) }) {
		route.Warn(w.Header(), result.Warning) // otherwise it is about the request that was just replaced
	}
	s.respond(w, r, http.StatusAccepted, s.acceptedStatus(ctx, *result.Claim))
}

func isReplaced(claim api.Claim) bool {
	return claim.ReplacedBy.Defined() || claim.Options.Metadata[api.MetaReplacedBy] != ""
}

// findClaim returns the claim (stored pin request) that the path names. A bare CID names the claim
// without a key or, if there is none, the newest. It skips replaced claims, and next, which is the
// claim that the current request creates.
func (s *server) findClaim(r *http.Request, next api.ClaimID) (api.Claim, error) {
	id, err := api.ParseClaimID(mux.Vars(r)["requestid"])
	if err != nil {
		return api.Claim{}, errNoRequest(r)
	}
	if err := s.catchUp(r.Context()); err != nil {
		return api.Claim{}, err
	}
	claims, err := s.claims.ClaimsOn(r.Context(), id.Cid)
	if err != nil {
		return api.Claim{}, err
	}
	if next.Defined() && slices.ContainsFunc(claims, func(c api.Claim) bool { return c.ReplacedBy == next }) {
		return api.Claim{}, errNoRequest(r) // an earlier attempt already replaced a claim with next; a retry must not replace another
	}
	claims = slices.DeleteFunc(claims, func(c api.Claim) bool { return isReplaced(c) || c.ID == next })
	if i := slices.IndexFunc(claims, func(c api.Claim) bool { return c.ID.Key == id.Key }); i >= 0 {
		return claims[i], nil
	}
	if id.Key == "" && len(claims) > 0 {
		return claims[len(claims)-1], nil
	}
	return api.Claim{}, errNoRequest(r)
}
