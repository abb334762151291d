package routing

import (
	"context"

	"github.com/ipfs/boxo/ipns"
	p2p "github.com/libp2p/go-libp2p/core/routing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// GetIPNS returns the newest valid record of a name, unless the name or its target is denied.
func (r *router) GetIPNS(ctx context.Context, name ipns.Name) (*ipns.Record, error) {
	if r.Denied.Path(name.AsPath().String()) != nil {
		return nil, p2p.ErrNotFound
	}
	record, err := r.newestRecord(ctx, name)
	if err != nil {
		return nil, err
	}
	if target, err := record.Value(); err == nil && r.Denied.Path(target.String()) != nil {
		return nil, p2p.ErrNotFound
	}
	return record, nil
}

// newestRecord fails if any source does, because the others may have an outdated record.
func (r *router) newestRecord(ctx context.Context, name ipns.Name) (*ipns.Record, error) {
	key, validator := string(name.RoutingKey()), ipns.Validator{}
	var valid [][]byte
	for _, source := range r.Records {
		data, err := source(ctx, name.String())
		if err != nil && api.CodeOf(err) != api.CodeNotFound {
			return nil, err
		}
		if err == nil && validator.Validate(key, data) == nil {
			valid = append(valid, data)
		}
	}
	if len(valid) == 0 {
		return nil, p2p.ErrNotFound
	}
	newest, err := validator.Select(key, valid)
	if err != nil {
		return nil, err
	}
	return ipns.UnmarshalRecord(valid[newest])
}
