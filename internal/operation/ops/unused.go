package ops

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// ipfsClusterShardSize is the shard-size that the clients of IPFS Cluster send with every add.
const ipfsClusterShardSize = "104857600"

// UnusedPinOption returns the route.Param.Unused of a parameter of api.Options.
func UnusedPinOption(name string) func(url.Values, string) string {
	switch name {
	case "expire-in":
		return route.With("expire-at")
	case "replication-min", "replication-max":
		return withReplication
	case "shard-size":
		return withoutShards
	}
	return nil
}

// PinOptionConflicts returns the route.Param.Conflicts of a parameter of api.Options. IPFS Cluster's clients send
// shard-size with every add.
func PinOptionConflicts(name string) bool { return name != "shard-size" }

func withReplication(query url.Values, value string) string {
	if both := query.Get("replication"); route.IsOn(value) && both != "" && both != value {
		return "with replication"
	}
	return ""
}

func withoutShards(query url.Values, value string) string {
	shard := query.Get("shard")
	if !route.IsOn(value) || value == ipfsClusterShardSize || query.Get("erasure") != "" || route.IsOn(shard) ||
		query.Has("shard") && shard == "" { // true, in Kubo's syntax
		return ""
	}
	return "without shard or erasure"
}

func withoutCAR(query url.Values, value string) string {
	if route.IsOn(value) && query.Get("format") != "car" {
		return "without format=car"
	}
	return ""
}

// AddWarning names the options of an add that have no effect because of its other options, or returns "".
func AddWarning(p api.AddParams) string {
	describe := func(reason string, names []string) string {
		if len(names) == 0 {
			return ""
		}
		return fmt.Sprintf("These options have no effect %s: %s.", reason, strings.Join(slices.Sorted(slices.Values(names)), ", "))
	}
	return strings.TrimSpace(describe("when nothing is pinned", unusedWithoutPin(p)) + " " +
		describe("on a CAR, whose blocks are stored as they are", unusedOnCAR(p)))
}

// unusedWithoutPin returns the pin options of an add that pins nothing, except those that choose where its blocks go.
func unusedWithoutPin(p api.AddParams) []string {
	if !p.NoPin && !p.OnlyHash {
		return nil
	}
	o := p.PinOptions
	o.Metadata, o.ShardSize = filename.Without(o.Metadata), 0 // clients set these by themselves
	if o.Mode == api.ModeRecursive {
		o.Mode = ""
	}
	if !p.OnlyHash {
		o.UserAllocations, o.Prefer, o.Require, o.Avoid, o.SpreadBy, o.PinUpdate = nil, nil, nil, nil, nil, api.Cid{}
	}
	if !p.OnlyHash && !p.Local {
		o.ReplicationFactorMin, o.ReplicationFactorMax = 0, 0
	}
	if len(o.Metadata) > 0 {
		o.Metadata = map[string]string{"KEY": "value"} // the keys can be many and long
	}
	query := o.Query()
	_ = writeLifetime(&p, param.Target{Query: query}) // it never fails
	return slices.Collect(maps.Keys(query))
}

// unusedOnCAR returns the parameters for building a DAG that have neither their default nor an implied value.
func unusedOnCAR(p api.AddParams) (names []string) {
	if p.Format != "car" {
		return nil
	}
	implied := api.NewAddParams()
	if implied.RawLeaves = p.RawLeaves && p.CidVersion > 0; p.HashFun != implied.HashFun {
		implied.CidVersion = p.CidVersion
	}
	if p.Layout == "balanced" {
		implied.Layout = p.Layout
	}
	defaults := buildParams.Values(implied)
	for name, values := range buildParams.Values(p) {
		if !slices.Equal(values, defaults[name]) {
			names = append(names, name)
		}
	}
	return names
}

// assignedKeys are the keys that a bulk line may have only so that a listing is valid input.
var assignedKeys = []string{"allocations", "reference", "timestamp", "revision", "warning", "blocks", "bytes"}

// UnusedOfPinLine returns the keys without effect in a valid bulk line that pins in a namespace. What the cluster
// has assigned is expected in a line of a listing.
func UnusedOfPinLine(line []byte, namespace string) (keys []string) {
	if bytes.IndexByte(line, ',') < 0 {
		return nil
	}
	// Most lines are cleared without decoding them again.
	lower := bytes.ToLower(line)
	has := func(key string) bool { return bytes.Contains(lower, []byte(`"`+key+`"`)) }
	suspects := []string{"confirm"}
	if !has("type") || !has("allocations") {
		suspects = append(suspects, assignedKeys...)
	}
	if bytes.Count(lower, []byte(`"namespace"`)) > bytes.Count(line, []byte(`"namespace":"`+namespace+`"`)) {
		suspects = append(suspects, "namespace")
	}
	var fields map[string]json.RawMessage
	if !slices.ContainsFunc(suspects, has) || json.Unmarshal(line, &fields) != nil {
		return nil
	}
	for key, value := range fields {
		key = strings.ToLower(key) // as encoding/json matches keys
		if text := string(value); slices.Contains(suspects, key) && !slices.Contains([]string{"null", `""`, "[]", "0"}, text) &&
			(key != "namespace" || text != `"`+namespace+`"`) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
