package copies

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// AddStripe counts one stripe of a coded layout.
func (s *Shards) AddStripe(stripe Stripe) {
	survives, elsewhere := stripe.Survives(), 0 // shards that outlive the whole copies
	for _, shard := range stripe.Shards {
		if shard.Pin.IsShard() {
			s.status.Found++
			if !shard.HasCopy() {
				s.addLacking(shard, survives >= 0)
			}
		}
		elsewhere += min(1, s.addHolders(shard))
	}
	s.fewest = min(s.fewest, s.whole.Complete+max(0, elsewhere-stripe.Erasure.Data()+1))
	if s.status.Stripes++; s.status.Stripes == 1 ||
		cmp.Or(stripe.copies()-s.stripe.copies(), compareOutlooks(stripe.outlook(), s.stripe.outlook())) < 0 {
		s.stripe = stripe
	}
}

// copies returns the number of replicas that survive as many failures.
func (s Stripe) copies() int { return max(0, s.Survives()+1) }

// outlook returns the status of the next copy that a stripe lacks. It is no error while the stripe can be read.
func (s Stripe) outlook() api.TrackerStatus {
	var outlooks []api.TrackerStatus
	for _, shard := range s.Shards {
		switch {
		case shard.HasCopy():
		case s.Survives() < 0:
			outlooks = append(outlooks, outlook(shard))
		case shard.Fetching+shard.Waiting+shard.Releasing > 0:
			return api.StatusPinning
		}
	}
	if len(outlooks) <= s.Erasure.Parity() {
		return api.StatusPinQueued
	}
	slices.SortFunc(outlooks, compareOutlooks)
	return outlooks[s.Erasure.Parity()] // parity replaces the worst
}

// stripeLimit is limit for a coded layout.
func (s *Shards) stripeLimit() (allowed int, lack api.PinInfoShort) {
	stripe, code := s.stripe, s.stripe.Erasure
	var missing []string
	for _, shard := range stripe.Shards {
		if !shard.HasCopy() {
			why := cmp.Or(strings.Join(holderProblems(shard, &lack), "; "), "it has no holder")
			missing = append(missing, fmt.Sprintf("shard %s (%s)", shard.Pin.Cid, why))
		}
	}
	names, have := strings.Join(missing, ", "), len(stripe.Shards)-len(missing)
	switch lack.Status = stripe.outlook(); {
	case len(missing) == 0:
		lack.Error = fmt.Sprintf("erasure code %s counts as %d copies", code, code.Copies())
	case stripe.Survives() >= 0:
		lack.Error, lack.Reason = "the content can be read, but a stripe lacks "+names, ""
	case lack.Status == api.StatusPinning && lack.Reason == "":
		lack.Error = fmt.Sprintf("%d of the %d shards of a stripe are complete so far", have, code.Width())
	default:
		lack.Error = fmt.Sprintf("a stripe has only %d of the %d shards that are needed to read it, and lacks %s; bring back the peers or disks "+
			"of %d of those, or else add or restore the content again", have, code.Data(), names, -stripe.Survives())
	}
	return stripe.copies(), lack
}

// flagFor returns the flag of cluster-ctl that asks for shards with a code, which may be empty.
func flagFor(code api.Erasure) string {
	if code == "" {
		return "--shard"
	}
	return "--erasure " + string(code)
}
