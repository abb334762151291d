package restapi

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func (s *server) monitorOperations() []entry {
	observer := s.config.Observer
	if observer == nil {
		return nil
	}
	return s.bound(
		ops.ConnectGraph.Bind(operation.NoRequest(observer.ConnectGraph)),
		ops.Bandwidth.Bind(func(context.Context, operation.None) (map[string]api.Bandwidth, error) {
			return observer.Bandwidth(), nil
		}),
		ops.MetricNames.Bind(func(context.Context, operation.None) ([]string, error) { return observer.MetricNames(), nil }),
		ops.Metrics.Bind(observer.Metrics),
	)
}
