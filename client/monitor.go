package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Observer groups the monitoring queries.
type Observer struct{ s *sender }

// Observe returns the client's monitoring queries: connection graph, bandwidth and metrics.
func (c *Client) Observe() Observer { return Observer{c.sender} }

// ConnectGraph returns the connections between peers and between their IPFS nodes.
func (o Observer) ConnectGraph(ctx context.Context) (api.ConnectGraph, error) {
	return fetch[api.ConnectGraph](ctx, o.s, call{method: http.MethodGet, path: "/health/graph"})
}

// Bandwidth returns the queried peer's traffic in the cluster swarm, by protocol.
func (o Observer) Bandwidth(ctx context.Context) (map[string]api.Bandwidth, error) {
	return fetch[map[string]api.Bandwidth](ctx, o.s, call{method: http.MethodGet, path: "/health/bandwidth"})
}

// MetricNames returns the names that Metrics currently accepts.
func (o Observer) MetricNames(ctx context.Context) ([]string, error) {
	return fetch[[]string](ctx, o.s, call{method: http.MethodGet, path: "/monitor/metrics"})
}

// Metrics returns each peer's latest value of a metric, or none for an unknown name.
func (o Observer) Metrics(ctx context.Context, name string) ([]api.Metric, error) {
	return fetch[[]api.Metric](ctx, o.s, call{method: http.MethodGet, path: "/monitor/metrics/" + url.PathEscape(name)})
}
