package naming

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
)

// metaName is the metadata key of a target's pin. Its value is the IPNS name.
const metaName = "holdfast-name"

// claimSet is the claims of one name. Users cannot choose the key of a claim, so it has none of theirs.
type claimSet struct {
	Deps
	of  entry
	key string
}

func (d Deps) claimsOf(e entry) claimSet {
	sum := sha256.Sum256([]byte(e.Name))
	return claimSet{d, e, fmt.Sprintf("%s%x", KindName, sum[:12])}
}

// get returns the claim on c, or the zero value, and its pin.
func (s claimSet) get(c api.Cid) (api.Claim, api.Pin, error) {
	pin, _, err := s.Pinset.Get(c.Cid) // before the claims, so that the revision is not newer than they are
	if err != nil {
		return api.Claim{}, pin, err
	}
	claims, err := s.Pinset.ClaimsOf(s.of.Namespace, c.Cid)
	for _, claim := range claims {
		if claim.ID.Key == s.key {
			return claim, pin, nil
		}
	}
	return api.Claim{}, pin, err
}

func isPermanent(claim api.Claim) bool {
	return claim.ID.Defined() && claim.Options.ExpireAt.IsZero() && !claim.ReplacedBy.Defined()
}

// permanent lists the CIDs of the claims that do not expire. It may read all claims of the namespace.
func (s claimSet) permanent(ctx context.Context) (cids []api.Cid, _ error) {
	for claim, err := range s.Pinset.NewestClaims(ctx, api.PinFilter{Namespace: s.of.Namespace, Meta: map[string]string{metaName: s.of.Name}}) {
		if err != nil {
			return nil, err
		}
		if claim.ID.Key == s.key && isPermanent(claim) && len(cids) < maxHolds {
			cids = append(cids, claim.ID.Cid)
		}
	}
	return cids, nil
}

// pin writes a permanent claim on c.
func (s claimSet) pin(ctx context.Context, c api.Cid) error {
	options := api.PinOptions{Name: held.TargetPrefix + s.of.Value.Label, Mode: api.ModeRecursive, Protect: true, Metadata: map[string]string{metaName: s.of.Name}}
	_, err := s.Cluster.Pin(ctx, api.PinRequest{Cid: c, Claim: s.key, Options: options, Force: true})
	return err
}

// keep calls pin unless there is such a claim.
func (s claimSet) keep(ctx context.Context, c api.Cid) error {
	if claim, _, err := s.get(c); err != nil || isPermanent(claim) {
		return err
	}
	return s.pin(ctx, c)
}

// expire makes the claim on c, if there is one, expire no earlier than at.
func (s claimSet) expire(ctx context.Context, c api.Cid, at time.Time) error {
	for {
		claim, pin, err := s.get(c)
		if err != nil || !claim.ID.Defined() || !claim.Options.ExpireAt.Before(at) {
			return err
		}
		claim.Options.ExpireAt = at.Truncate(time.Second).Add(time.Second)
		_, err = s.Cluster.Pin(ctx, api.PinRequest{Cid: c, Claim: s.key, Options: claim.Options, Force: true,
			Revision: pin.Revision, Allocations: pin.Allocations, Annotate: true})
		if _, now, _ := s.get(c); !errors.Is(err, api.ErrConflict) || now.Revision == pin.Revision {
			return err
		}
	}
}
