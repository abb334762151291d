package claims

import (
	"cmp"
	"crypto/rand"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Set is a pin with all claims on it (the namespaces' requests to pin its CID), at one revision.
type Set struct {
	Cid    api.Cid
	Pin    api.Pin     // the pin that satisfies all claims; its Revision is 0 if the CID is not pinned
	Claims []api.Claim // oldest first; a pin without claim records appears as one claim of the default namespace, and a shard has none

	// ShallowCopies reports that every peer completes shallower claims first, without the pin's size limit.
	ShallowCopies bool
	// RecordsForms reports that the cluster stores the Form of a claim. Load fills it in where it is not stored.
	RecordsForms bool
	// RecordsRenewals reports that the cluster stores when a claim was requested again.
	RecordsRenewals bool

	unrecorded []state.ClaimRef // the claims whose Form would change with that of the pin
}

// Read returns the current claims on a CID.
func Read(pinset *state.Pinset, id api.Cid) (Set, error) {
	pin, _, err := pinset.Get(id.Cid)
	if err != nil {
		return Set{}, err
	}
	return Load(pinset, id, pin)
}

// Load is Read for a caller that has read the pin already. The result has a newer pin if that has changed.
func Load(pinset *state.Pinset, id api.Cid, pin api.Pin) (Set, error) {
	version := pinset.Version()
	s := Set{Cid: id, ShallowCopies: version >= api.IsolationSince, RecordsForms: version >= api.PromisesSince,
		RecordsRenewals: version >= api.RenewedSince}
	for pin.Claimed {
		all, err := pinset.ClaimsOn(id.Cid)
		if err != nil {
			return Set{}, err
		}
		after, _, err := pinset.Get(id.Cid)
		if err != nil || after.Revision == pin.Revision {
			s.Pin, s.Claims = pin, all
			s.fillForms()
			return s, err
		}
		pin = after
	}
	if pin.Revision != 0 {
		if s.Pin = pin; !pin.IsShard() {
			s.Claims = []api.Claim{state.PlainClaim(pin)}
			s.fillForms()
		}
	}
	return s, nil
}

// Find returns a namespace's claim with the given key.
func (s Set) Find(namespace, key string) (api.Claim, bool) {
	for _, claim := range s.Claims {
		if claim.Namespace == namespace && claim.ID.Key == key {
			return claim, true
		}
	}
	return api.Claim{}, false
}

// Of returns the claims of a namespace, in a new slice.
func (s Set) Of(namespace string) []api.Claim { return inNamespace(s.Claims, namespace) }

// Has reports whether a namespace has a claim.
func (s Set) Has(namespace string) bool {
	for i := range s.Claims {
		if s.Claims[i].Namespace == namespace {
			return true
		}
	}
	return false
}

// HasBesides reports whether the set has a claim with another namespace or key than claim.
func (s Set) HasBesides(claim *api.Claim) bool {
	return len(s.Claims) > 1 || len(s.Claims) == 1 && refOf(s.Claims[0]) != refOf(*claim)
}

// Without returns the claims that do not match. It returns all itself if none does.
func Without(all []api.Claim, match func(*api.Claim) bool) []api.Claim {
	for i := range all {
		if match(&all[i]) {
			return slices.DeleteFunc(slices.Clone(all), func(claim api.Claim) bool { return match(&claim) })
		}
	}
	return all
}

func inNamespace(all []api.Claim, namespace string) (out []api.Claim) {
	for _, claim := range all {
		if claim.Namespace == namespace {
			out = append(out, claim)
		}
	}
	return out
}

// AsPin returns a claim as if it were the only one: a pin with the claim's options and the set's holders.
func (s Set) AsPin(claim api.Claim) api.Pin {
	return api.Pin{PinOptions: claim.Options, Cid: s.Cid, Type: api.TypeData, MaxDepth: claim.Options.Mode.MaxDepth(),
		Allocations: s.Pin.Allocations, Timestamp: claim.Created, Renewed: claim.Renewed, Revision: s.Pin.Revision, Inherited: claim.Inherited}
}

// Change returns the command that stores put and deletes remove. Its pin keeps every holder, so the
// command needs no peer to be up and drops no copy (INV-CLAIM); the leader trims excess replicas later. A
// pin that is no longer on every peer is allocated to all members. A pin in whole copies that no claim needs
// any more starts its conversion.
func (s Set) Change(put, remove []api.Claim, members func() []peer.ID, now time.Time) state.ClaimCommand {
	put = s.withExemptions(put, remove)
	cmd := state.ClaimCommand{Cid: s.Cid.Cid, Expect: s.Pin.Revision, Put: s.asStored(put, remove), At: now}
	for _, claim := range remove {
		cmd.Delete = append(cmd.Delete, refOf(claim))
	}
	next := s.after(put, remove)
	if len(next) == 0 {
		return cmd
	}
	rest := s
	rest.Claims = next
	pin := s.derive(next)
	for i := range put { // a date in the future would hide this request from the holders
		if walltime.Misdated(pin.LastRequested(), now) && !walltime.Elapsed(put[i].LastRequested(), now, time.Minute) {
			pin.Timestamp, pin.Renewed = put[i].Created, put[i].Renewed
		}
	}
	if !pin.IsEverywhere() {
		pin.ReplicationFactorMax = max(pin.ReplicationFactorMax, rest.promisedCopies())
		if len(pin.Require)+len(pin.Avoid) > 0 {
			pin.ReplicationFactorMin = max(pin.ReplicationFactorMin, min(pin.ReplicationFactorMax, rest.copiesDespiteTags()))
		}
	}
	if s.Pin.Sharding == nil {
		if wanted := rest.Conversion(); wanted.Form != "" {
			wanted.Layout = rand.Text()
			cmd.Sharding = transition.Next(s.Pin, wanted, nil, transition.Claims).Change
		}
	}
	switch {
	case pin.IsEverywhere():
	case s.Pin.IsEverywhere():
		pin.Allocations = members()
	default:
		pin.Allocations = s.Pin.Allocations
	}
	cmd.Pin = &pin
	return cmd
}

// after returns the claims that remain after a change, oldest first. The result may be put. Claims are large, so
// it copies each at most once.
func (s Set) after(put, remove []api.Claim) []api.Claim {
	if len(s.Claims) == 0 && len(put) == 1 {
		return put
	}
	changed := map[state.ClaimRef]bool{}
	for _, list := range [][]api.Claim{put, remove} {
		for i := range list {
			changed[refOf(list[i])] = true
		}
	}
	order := make([]*api.Claim, 0, len(s.Claims)+len(put))
	for i := range s.Claims {
		if !changed[refOf(s.Claims[i])] {
			order = append(order, &s.Claims[i])
		}
	}
	for i := range put {
		order = append(order, &put[i])
	}
	slices.SortStableFunc(order, func(a, b *api.Claim) int { return a.Created.Compare(b.Created) })
	next := make([]api.Claim, len(order))
	for i, claim := range order {
		next[i] = *claim
	}
	return next
}

func refOf(claim api.Claim) state.ClaimRef {
	return state.ClaimRef{Namespace: claim.Namespace, Key: claim.ID.Key}
}

// derive returns the pin, without holders, that satisfies claims, which are sorted oldest first.
func (s Set) derive(claims []api.Claim) api.Pin {
	pin := api.Pin{Cid: s.Cid, Type: api.TypeData, Claimed: true}
	pin.PinOptions, pin.Inherited = api.MergeClaims(claims)
	pin.MaxDepth, pin.MaxSize = pin.Mode.MaxDepth(), s.maxSize(claims, pin.Mode)
	for _, claim := range claims { // a later claim must not cost an update its base
		pin.PinUpdate = cmp.Or(claim.Options.PinUpdate, pin.PinUpdate)
	}
	if own := Without(claims, func(claim *api.Claim) bool { return claim.Namespace != api.DefaultNamespace }); len(own) > 0 {
		options, _ := api.MergeClaims(own)
		pin.Name, pin.Metadata, pin.Protect, pin.Timestamp = options.Name, options.Metadata, options.Protect, own[len(own)-1].Created
		pin.Renewed = lastRenewal(own, time.Time{})
		if len(options.SpreadBy) > 0 { // a customer's older claim may name the cluster's default
			pin.SpreadBy = options.SpreadBy
		}
		return pin
	}
	pin.Name, pin.Metadata, pin.Protect, pin.Namespace = "", nil, false, claims[0].Namespace
	if first := slices.IndexFunc(claims, func(claim api.Claim) bool { return claim.Trashed == nil }); first >= 0 {
		pin.Namespace = claims[first].Namespace
	}
	// Holders verify their blocks when the pin's timestamp changes, so removing the newest claim must
	// not change it. Nor must a move to the trash.
	pin.Timestamp, pin.Renewed = s.Pin.Timestamp, lastRenewal(claims, s.Pin.Renewed)
	for i := range claims {
		if created := trash.Original(claims[i]).Created; created.After(pin.Timestamp) {
			pin.Timestamp = created
		}
	}
	return pin
}

// lastRenewal returns the latest Renewed of claims, or last if that is later.
func lastRenewal(claims []api.Claim, last time.Time) time.Time {
	for i := range claims {
		if claims[i].Renewed.After(last) {
			last = claims[i].Renewed
		}
	}
	return last
}
