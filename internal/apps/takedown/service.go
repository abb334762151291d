package takedown

import (
	"context"
	"iter"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
)

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	Select(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	ClaimsOn(cid.Cid) ([]api.Claim, error)
	ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error)
	APIToken(id string) (api.StoredToken, bool, error)
	Audit(context.Context, api.AuditQuery) iter.Seq2[api.AuditRecord, error]
}

// Content reads links, also those of denied blocks; see content.Inspector.
type Content interface {
	Trace(context.Context, api.Path) ([]api.Cid, error)
	Contains(ctx context.Context, root api.Cid, depth int, block api.Cid) (bool, error)
}

// Deps are the dependencies of a Service.
type Deps struct {
	Pinset  Pinset
	Content Content
	Rules   denyrules.Store
	// Resolve returns what gateways serve for a name, which may be another name, and the namespace that owns it, if any.
	Resolve func(ctx context.Context, name string) (target api.Path, owner string, _ error)
	// Gateways returns the host names of the cluster's gateways.
	Gateways func() []string
	Wall     func() time.Time
}

// Service handles abuse reports. It checks no rights.
type Service struct {
	deps     Deps
	searches chan struct{} // a semaphore
}

// New returns a Service.
func New(deps Deps) *Service { return &Service{deps: deps, searches: make(chan struct{}, maxSearches)} }

// Bindings returns the operations.
func (s *Service) Bindings() []operation.Binding {
	return []operation.Binding{ops.DenyTarget.Bind(s.target), ops.DenyName.Bind(s.denyName), ops.SearchClaims.Bind(s.search)}
}

func (s *Service) denyName(ctx context.Context, req ops.DenyNameRequest) (api.DenyRule, error) {
	name, err := reported.ParseRuleName(req.Name)
	if err != nil {
		return api.DenyRule{}, err
	}
	if err := s.refuseGateway(name); err != nil {
		return api.DenyRule{}, err
	}
	return s.deps.Rules.AddName(ctx, name, req.Reason, s.deps.Wall())
}

func (s *Service) refuseGateway(name string) error {
	for _, host := range s.deps.Gateways() {
		if gateway, err := api.ParseIPNSName(host); err == nil && gateway == name {
			return api.Errorf(api.CodeInvalid, "%s is this cluster's gateway, not a customer's site; ask the reporter for the full URL", host)
		}
	}
	return nil
}

// claimsOn returns the claims of all namespaces on a CID.
func (s *Service) claimsOn(c cid.Cid) ([]api.Claim, error) {
	claims, err := s.deps.Pinset.ClaimsOn(c)
	if err == nil && len(claims) == 0 { // a plain pin has no claim record
		return s.deps.Pinset.ClaimsOf(api.DefaultNamespace, c)
	}
	return claims, err
}

func containing(claim api.Claim) api.Claimant {
	claimant := denyrules.Claimant(claim)
	claimant.Contains = true
	return claimant
}
