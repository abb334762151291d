package client

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Observer groups the monitoring queries.
type Observer struct{ s *sender }

// Observe returns the client's monitoring queries: connection graph, bandwidth and metrics.
func (c *Client) Observe() Observer { return Observer{c.sender} }

// ConnectGraph returns the connections between peers and between their IPFS nodes.
func (o Observer) ConnectGraph(ctx context.Context) (api.ConnectGraph, error) {
	return invoke(ctx, o.s, ops.ConnectGraph, operation.None{})
}

// Bandwidth returns the queried peer's traffic in the cluster swarm, by protocol.
func (o Observer) Bandwidth(ctx context.Context) (map[string]api.Bandwidth, error) {
	return invoke(ctx, o.s, ops.Bandwidth, operation.None{})
}

// MetricNames returns the names that Metrics currently accepts.
func (o Observer) MetricNames(ctx context.Context) ([]string, error) {
	return invoke(ctx, o.s, ops.MetricNames, operation.None{})
}

// Metrics returns each peer's latest value of a metric, or none for an unknown name.
func (o Observer) Metrics(ctx context.Context, name string) ([]api.Metric, error) {
	return invoke(ctx, o.s, ops.Metrics, name)
}
