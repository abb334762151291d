package ops

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// Alerts lists the active alerts or, if the request is true, their history.
var Alerts = operation.Op[bool, []api.Alert]{
	Method: "GET", Path: "/health/alerts", Scope: api.ScopeMetrics,
	Summary: "Lists the active alerts, newest first.",
	Params: param.List[bool]{param.Query("history", param.Bool, param.Whole,
		"list the last 1,000 alerts that this peer has seen, including resolved ones")},
}

// ConnectGraph lists the connections.
var ConnectGraph = operation.Op[operation.None, api.ConnectGraph]{
	Method: "GET", Path: "/health/graph", Scope: api.ScopeAdmin,
	Summary: "Shows the connections between peers and between their IPFS nodes. A peer that does not respond has no links.",
}

// Bandwidth returns a peer's traffic.
var Bandwidth = operation.Op[operation.None, map[string]api.Bandwidth]{
	Method: "GET", Path: "/health/bandwidth", Scope: api.ScopeMetrics,
	Summary: "Shows this peer's traffic in the cluster swarm since it started, by protocol.",
}

// MetricNames lists what Metrics accepts.
var MetricNames = operation.Op[operation.None, []string]{
	Method: "GET", Path: "/monitor/metrics", Scope: api.ScopeMetrics,
	Summary: "Lists the metric names: `freespace`, `reposize`, `pinqueue`, `numpin`, `ping`, and `tag:KEY` for each tag.",
}

// Metrics returns one metric of all peers.
var Metrics = operation.Op[string, []api.Metric]{
	Method: "GET", Path: "/monitor/metrics/{name}", Scope: api.ScopeMetrics,
	Summary: "Shows the latest value of a metric for each peer that is not down.",
	Params:  param.List[string]{param.Path("name", param.Text, param.Whole)},
}

// CheckHealth gives a verdict on the cluster. If the request is true, a bad verdict is not an error.
var CheckHealth = operation.Op[bool, api.Verdict]{
	Method: "GET", Path: "/health/check", Scope: api.ScopeMetrics,
	Summary: "Contacts every peer and gives one verdict on the cluster, with reasons and remedies, within three seconds. " +
		"Unless the cluster is healthy, the status is 503, and the body also has the fields of an error.",
	Errors:  []api.Code{api.CodeUnavailable},
	NoStore: true,
	Params: param.List[bool]{param.Query("always-ok", param.Bool, param.Whole,
		"respond with 200 whatever the verdict")},
}

// Overview summarizes the cluster.
var Overview = operation.Op[api.HistoryRange, api.Overview]{
	Method: "GET", Path: "/overview", Scope: api.ScopeMetrics,
	Summary: "Summarizes the cluster across all namespaces: health, peers, capacity, replicas by status, repair and recent history. " +
		"It reads counters and reports, so it is fast for any pinset and while peers are down.",
	NoStore: true,
	Params: param.List[api.HistoryRange]{param.Query("history", param.String[api.HistoryRange](), param.Whole,
		"`hour` (default) for a sample every 10 seconds, `day` for one every 5 minutes, or `none`")},
}
