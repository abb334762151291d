package restapi

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
)

// absentKey is the key of no claim.
const absentKey = "absent"

// namedClaims are the caller's claims on a CID that have one name.
type namedClaims struct {
	single []api.Claim // those that can be removed by their key, the protected ones first
	all    bool        // the CID is pinned, and under no other name
}

func (s *server) claimsNamed(ctx context.Context, c api.Cid, name string) (named namedClaims, _ error) {
	reader, ok := s.service.(optional.ClaimReader)
	if !ok {
		pin, err := s.service.Allocation(ctx, c)
		if err == nil && pin.Name != name {
			err = api.ErrNotFound
		}
		return namedClaims{all: true}, err
	}
	own, err := reader.ClaimsOn(ctx, c)
	named.all = len(own) > 0
	for _, claim := range own {
		switch replaced := claim.ReplacedBy.Defined() || claim.Options.Metadata[api.MetaReplacedBy] != ""; {
		case claim.Options.Name != name:
			named.all = false
		case claim.ID.IsName(), claim.ID.IsRequest() && replaced:
		case claim.Options.Protect:
			named.single = slices.Insert(named.single, 0, claim)
		default:
			named.single = append(named.single, claim)
		}
	}
	return named, err
}

// unpinNamed removes the claims on req.Cid that have a name, and returns the result for the last one. It addresses
// them by key, so that a claim which is added meanwhile stays.
func (s *server) unpinNamed(ctx context.Context, req api.UnpinRequest, name string) (result api.PinResult, _ error) {
	named, err := s.claimsNamed(ctx, req.Cid, name)
	switch {
	case err != nil:
		return result, err
	case len(named.single) == 0 && !named.all: // it may be a retry, whose result the log remembers
		req.Claim = new(absentKey)
		fallthrough
	case len(named.single) == 0:
		return s.service.Unpin(ctx, req)
	}
	for i, claim := range named.single {
		one := req
		if one.Claim = &claim.ID.Key; i < len(named.single)-1 {
			one.RequestID = ""
		}
		if result, err = s.service.Unpin(ctx, one); err != nil {
			break
		}
	}
	return result, err
}

// previewNamed is the dry run of unpinNamed.
func (s *server) previewNamed(ctx context.Context, line api.BulkLine, name string) (api.UnpinPreview, error) {
	named, err := s.claimsNamed(ctx, line.Cid, name)
	switch {
	case err != nil:
		return api.UnpinPreview{}, err
	case named.all:
		return s.previewUnpin(ctx, line)
	case len(named.single) == 0:
		return api.UnpinPreview{}, api.ErrNotFound
	}
	line.Claim = &named.single[0].ID.Key
	preview, err := s.previewUnpin(ctx, line)
	preview.Protected = named.single[0].Options.Protect
	return preview, err
}
