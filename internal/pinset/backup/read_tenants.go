package backup

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// tenantFields are the fields that assign a line to a namespace and give its claims.
type tenantFields struct {
	Type      api.PinType     `json:"type"`
	Namespace string          `json:"namespace"`
	Claim     json.RawMessage `json:"claim"`
	Claims    json.RawMessage `json:"claims"`
	SyncTimes syncTimes       `json:"sync_times"`
}

// parseTenant parses a line if it is a namespace, a token or a record, and reports whether it is.
func (e *entry) parseTenant() bool {
	switch e.tenant.Type {
	case pinlist.TypeNamespace:
		e.record.Namespace, e.pinErr = parseNamespace(e.text)
	case pinlist.TypeToken:
		e.record.Token, e.pinErr = parseToken(e.text)
	case pinlist.TypeRecord:
		e.record.Stored, e.pinErr = parseRecord(e.text)
	default:
		return false
	}
	return true
}

// parseClaims returns the claim records of a line, given its pin.
func (f tenantFields) parseClaims(pin api.Pin) ([]api.Claim, error) {
	namespace := cmp.Or(f.Namespace, api.DefaultNamespace)
	if err := api.ValidateNamespace(namespace); err != nil {
		return nil, err
	}
	var list []claimFields
	var err error
	switch isClaim := f.Type == pinlist.TypeClaim; {
	case isClaim != (f.Claim != nil), isClaim && (f.Namespace == "" || f.Claims != nil):
		return nil, errors.New(`a claim needs the type "claim" and the fields "namespace" and "claim"`)
	case isClaim:
		list = make([]claimFields, 1)
		err = decodeStrictly(f.Claim, &list[0])
	case f.Claims != nil:
		err = decodeStrictly(f.Claims, &list)
	}
	if err != nil {
		return nil, fmt.Errorf("invalid claim: %w", err)
	}
	claims := make([]api.Claim, len(list))
	for i, fields := range list {
		if claims[i], err = fields.claimOn(pin, namespace); err == nil {
			err = f.SyncTimes.putBack(fields.Key, &claims[i].Options)
		}
		if err != nil {
			return nil, err
		}
	}
	return claims, nil
}

// handleTenant adds a namespace, a token or a record to the summary.
func (r *reader) handleTenant(record Record) {
	var name string
	if stored := record.Stored; stored != nil && stored.Kind == managed.ClosedAccessKind {
		var value managed.ClosedAccess
		_ = json.Unmarshal([]byte(stored.Value), &value) // an invalid one counts for all peers
		r.closedBy(stored.Name, value.Peers)
		return
	} else if stored != nil {
		name = fmt.Sprintf("the %s record %q of namespace %q", stored.Kind, stored.Name, stored.Namespace)
	} else if token := record.Token; token == nil {
		name = "namespace " + record.Namespace.Name
	} else if name = "token " + token.ID; !token.ExpiresAt.IsZero() && token.ExpiresAt.Before(r.rules.Now) {
		return
	}
	if first, known := r.tenantLines[name]; known {
		r.problem(fmt.Errorf("%s is a duplicate of line %d", name, first))
		return
	}
	r.tenantLines[name] = r.line
	r.summary.Tenants.Add(record)
}

// claimPin returns a pin with the CID, options and creation time of claim and the allocations and Sharding of placed.
func claimPin(claim api.Claim, placed api.Pin) api.Pin {
	pin := api.Pin{PinOptions: claim.Options, Cid: claim.ID.Cid, Type: api.TypeData, Allocations: placed.Allocations,
		MaxDepth: claim.Options.Mode.MaxDepth(), Timestamp: claim.Created, Sharding: placed.Sharding}
	if claim.Namespace != api.DefaultNamespace {
		pin.Namespace = claim.Namespace
	}
	return pin
}
