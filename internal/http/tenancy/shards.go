package tenancy

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
)

// inspectsShard reports whether c is a shard and the caller may see it. No namespace has shards.
func (s *Service) inspectsShard(ctx context.Context, c api.Cid) bool {
	if s.pinset.ShardCount() == 0 || !isOperator(ctx) {
		return false
	}
	pin, _, err := s.pinset.Get(c.Cid)
	return err == nil && layout.Of(pin).IsPart()
}

// confine limits a filter to the pins that the caller may list.
func (s *Service) confine(ctx context.Context, filter api.PinFilter) (_ api.PinFilter, err error) {
	filter.Namespace, err = s.readScope(ctx)
	if filter.Namespace != api.DefaultNamespace || !slices.Contains(filter.Types, api.TypeShard) || isAdmin(ctx) || s.pinset.ShardCount() == 0 {
		return filter, err
	}
	filter.Types = slices.DeleteFunc(slices.Clone(filter.Types), func(t api.PinType) bool { return t == api.TypeShard })
	if len(filter.Types) == 0 {
		return filter, api.Errorf(api.CodeForbidden, "listing shards needs the scope admin")
	}
	return filter, err
}
