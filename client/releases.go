package client

import (
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The query parameters of the releases that do not advertise their capabilities.
// These tables never change.
const (
	firstPinOptions = "name mode replication replication-min replication-max shard-size user-allocations expire-in expire-at pin-update " +
		"origins meta-KEY "
	addOptions = "format layout chunker hash cid-version raw-leaves wrap-with-directory local progress stream-channels no-pin " +
		"only-hash recursive hidden shard nocopy "
	pinFilter   = "name name-prefix meta-KEY peer type created-after created-before "
	listOptions = pinFilter + "filter after limit count "

	secondPinOptions = firstPinOptions + "max-depth priority protect require avoid spread-by max-size "
)

// firstRelease lists the routes and query parameters of the first release (commit bd7d4ba).
var firstRelease = api.Capabilities{Routes: slices.Concat(
	routes("POST", "/pins/recover /pins/{cid}/recover /ipfs/gc", "local"),
	routes("POST", pinPaths, firstPinOptions),
	routes("DELETE", pinPaths, ""),
	routes("POST", "/pins", "line"),
	routes("POST", "/add", firstPinOptions+addOptions),
	routes("GET", "/allocations", listOptions),
	routes("GET", "/pins", listOptions+"cids local"),
	routes("GET", "/pins/{cid}", "local"),
	routes("GET", "/changes", "since follow"),
	routes("GET", "/health /health/alerts /id /version /peers /allocations/{cid}", ""),
	routes("DELETE", "/peers/{peer}", "force"),
	routes("POST", "/peers/{peer}/promote /peers/{peer}/demote /peers/{peer}/auto /peers/{peer}/lead", ""),
)}

// secondRelease lists the routes of the second release (commit 69fcfb8): new and extended ones first.
var secondRelease = api.Capabilities{Routes: slices.Concat(
	routes("POST", "/pins/recover /pins/sync /pins/{cid}/sync", "local"),
	routes("POST", pinPaths, secondPinOptions+"force"),
	routes("DELETE", pinPaths, "force confirm dry-run"),
	routes("POST", "/pins", "line dry-run"),
	routes("POST", "/add", secondPinOptions+addOptions),
	routes("POST", "/ipfs/gc", "local progress"),
	routes("GET", "/allocations /pinlist", listOptions+"size"),
	routes("GET", "/health/alerts", "history"),
	routes("GET", "/usage", pinFilter),
	routes("GET", "/pins/{cid}/proof", "nonce"),
	routes("GET", "/scrub", "peer"),
	routes("POST", "/scrub", "peer"),
	routes("POST", "/scrub/pause /maintenance", "peer for"),
	routes("DELETE", "/maintenance", "peer"),
	routes("GET", "/policy/diff", "from-min from-max"),
	routes("POST", "/policy", "from-min from-max"),
	routes("GET", "/health/ready /health/graph /health/bandwidth /monitor/metrics /monitor/metrics/{name} /metrics /pins/{cid}/explain "+
		"/peers/{peer}/drain /ipfs/pins /repair /maintenance /rebalance /rebalance/plan /policy", ""),
	routes("POST", "/token /unpins/{token} /peers/{peer}/drain /ipfs/pins/handover /rebalance", ""),
	routes("DELETE", "/peers/{peer}/drain /ipfs/pins/{cid} /rebalance /policy", ""),
	firstRelease.Routes,
)}

const pinPaths = "/pins/{cid} /pins/ipfs/{path...} /pins/ipns/{path...} /pins/ipld/{path...}"

// routes returns a route for each of the space-separated paths.
func routes(method, paths, parameters string) []api.RouteCapability {
	var out []api.RouteCapability
	for path := range strings.FieldsSeq(paths) {
		out = append(out, api.RouteCapability{Method: method, Path: path, Parameters: strings.Fields(parameters)})
	}
	return out
}

// alwaysSupported reports whether the oldest release that has a route reads all
// of query. Parameters are never removed, so every later release does too.
func alwaysSupported(method, path string, query url.Values) bool {
	for _, release := range []api.Capabilities{firstRelease, secondRelease} {
		if route, ok := release.Route(method, path); ok {
			return len(route.Ignored(query)) == 0
		}
	}
	return false
}
