package model

import (
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// exempt has the writing operations that no step uses, under the reason.
var exempt = map[string][]string{
	"it changes nothing":                                  {"POST /debug/bundle", "POST /token", "POST /sync/links/{cid}", "POST /owned-names/{label}/export", "POST /peers", "POST /restore/blocks"},
	"the cluster must repair itself without it":           {"POST /pins/recover", "POST /pins/sync", "POST /pins/{cid}/recover", "POST /pins/{cid}/sync"},
	"the oracle uses it":                                  {"POST /scrub"},
	"it resolves a path, and then is the route for a CID": {"POST /pins/{space}/{path}", "DELETE /pins/{space}/{path}"},
	"it only stops work that moves or reads copies":       {"POST /scrub/pause", "DELETE /rebalance", "DELETE /policy"},
	"the model tells from the roles which peers it may destroy; the simulation's scenarios change them": {
		"POST /peers/{peer}/promote", "POST /peers/{peer}/demote", "POST /peers/{peer}/auto"},
	"it needs more pins or bytes than the pool has":      {"POST /unpins/{token}", "DELETE /sync/parts", "DELETE /uploads/{id}"},
	"it needs a repository that another Kubo has filled": {"DELETE /ipfs/pins/{cid}", "POST /ipfs/pins/handover"},
	"it keeps no content": {"POST /webhooks/{webhook}/test", "POST /webhooks/{webhook}/retry",
		"POST /names/{key}", "POST /owned-names/{label}/rename", "POST /sync/options"},
	"not modelled: the cluster builds the content, so the model does not know its bytes": {"POST /orbitdb/{manifest}", "DELETE /orbitdb/{manifest}",
		"POST /publications/rekey"},
	"not modelled: the keys of names": {"POST /owned-names/{label}/adopt", "POST /owned-names/{label}/import"},
	"not modelled: the leader writes to real files, which a simulated peer lacks": {"POST /backup/schedule", "DELETE /backup/schedule",
		"POST /backup/schedule/run"},
}

// writingRoutes returns the routes of the REST API and the Pinning Service API, other than GET and HEAD.
func writingRoutes(t *testing.T) (routes []string) {
	var spec struct {
		Paths map[string]map[string]yaml.Node
	}
	if err := yaml.Unmarshal(read(t, "../../../openapi.yaml"), &spec); err != nil {
		t.Fatal(err)
	}
	for path, methods := range spec.Paths {
		for method := range methods {
			if method = strings.ToUpper(method); slices.Contains([]string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}, method) {
				routes = append(routes, method+" "+path)
			}
		}
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `((?:POST|PUT|DELETE) [^`]+)`").FindAllSubmatch(read(t, "../../../docs/reference/pinsvc.md"), -1) {
		routes = append(routes, "pinning "+string(row[1]))
	}
	return routes
}

func read(t *testing.T, file string) []byte {
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestEveryWritingRouteIsGeneratedOrExempt(t *testing.T) {
	declared, accounted := writingRoutes(t), map[string]string{}
	for reason, routes := range exempt {
		for _, route := range routes {
			accounted[route] = "exempt because " + reason
		}
	}
	for _, k := range kinds() {
		for _, route := range k.routes {
			if why, twice := accounted[route]; twice {
				t.Errorf("the step %q uses %s, which is %s", k.name, route, why)
			}
			accounted[route] = "used by the step " + k.name
		}
	}
	for _, route := range declared {
		if accounted[route] == "" {
			t.Errorf("no step uses %s; add one, or exempt it with a reason", route)
		}
	}
	for route, why := range accounted {
		if !slices.Contains(declared, route) && !strings.HasPrefix(route, "proxy ") {
			t.Errorf("%s is %s, but is not declared", route, why)
		}
	}
}

// partOf has the leader's operations without a route, under the route or the step that causes them.
var partOf = map[string][]string{
	"add":            {"Shards.Lease", "Shards.Place", "Shards.Pin", "Shards.PinStripe", "Tokens.Use"},
	"bill traffic":   {"Traffic.Take", "Traffic.Collect"},
	"convert":        {"Shards.Report"},
	"deny":           {"Record.Change"},
	"download link":  {"Links.Put", "Links.Remove"},
	"feed":           {"Follows.Check", "Follows.Health"},
	"follow":         {"Follows.Add"},
	"gc":             {"Audit.Record", "GC.Last"},
	"import":         {"Namespaces.Import"},
	"pin":            {"Fetches.Search"},
	"replace token":  {"Tokens.Put", "Tokens.Remove"},
	"restore":        {"Restore.Place"},
	"trash purge":    {"Trash.Purge"},
	"trash restore":  {"Trash.Restore"},
	"unfollow":       {"Follows.Remove"},
	"POST /tokens":   {"Tokens.Delegate"},
	"POST /webhooks": {"Webhooks.Put"},
}

func TestEveryLeaderOperationHasACause(t *testing.T) {
	caused := map[string]bool{}
	for cause, names := range partOf {
		if _, isStep := kindOf(cause); !isStep && !slices.Contains(writingRoutes(t), cause) {
			t.Errorf("%s is neither a step nor a route", cause)
		}
		for _, name := range names {
			caused[name] = true
		}
	}
	for _, declared := range ops.All {
		if name := declared.Describe().Name; name != "" && len(declared.Sampled(nil).Endpoints()) == 0 && !caused[name] {
			t.Errorf("%s has no route; list it under the step or the route that causes it", name)
		}
	}
}
