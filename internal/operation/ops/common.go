package ops

import (
	"cmp"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// Error codes shared by groups of routes.
var (
	leaderReadErrors   = []api.Code{api.CodeNoLeader, api.CodeUnsupported}
	tenancyWriteErrors = []api.Code{api.CodeNoLeader, api.CodeUnknownOutcome}
)

// namespaceOrAll is the name of a namespace, or api.AllNamespaces.
var namespaceOrAll = param.Checked(func(name string) error {
	if name == api.AllNamespaces {
		return nil
	}
	return api.ValidateNamespace(name)
})

// PinOptions are the parameters of the table api.Options.
var PinOptions = param.Shared("pin options", pinOptions())

// unshardedOptions returns options that refuse shard and erasure, for content that is kept in versions.
func unshardedOptions(options param.Param[api.PinOptions]) param.Param[api.PinOptions] {
	read := options.Read
	options.Read = func(o *api.PinOptions, from param.Source) error {
		if err := read(o, from); err != nil || !o.InShards() {
			return err
		}
		return api.Errorf(api.CodeInvalid, "versions share their blocks, so they cannot be sharded; omit the parameter shard or erasure")
	}
	return options
}

// pinOptions returns the parameters of api.Options. If names are given, it declares only those.
func pinOptions(names ...string) param.Param[api.PinOptions] {
	var docs []route.Param
	renamed := map[api.Kind]route.Kind{api.Number: route.Integer, api.Count: route.Count}
	for _, option := range api.Options {
		for _, p := range option.Params {
			if len(names) == 0 || slices.Contains(names, p.Name) {
				docs = append(docs, route.Param{Name: p.Name, Kind: cmp.Or(renamed[p.Kind], route.Kind(p.Kind)), Description: p.Means,
					Unused: UnusedPinOption(p.Name), Conflicts: PinOptionConflicts(p.Name)})
			}
		}
	}
	return param.Param[api.PinOptions]{Docs: docs,
		Read: func(o *api.PinOptions, from param.Source) (err error) {
			*o, err = api.ReadPinOptions(from.Query, from.Now)
			return err
		},
		Write: func(o *api.PinOptions, to param.Target) error {
			maps.Copy(to.Query, o.Query())
			return nil
		}}
}

// Consistency holds the parameters of every route that reads the pinset.
var Consistency = param.List[api.ReadPoint]{param.Shared("consistency parameters",
	param.Query("consistent", param.Bool, func(r *api.ReadPoint) *bool { return &r.Consistent },
		"include every write that was acknowledged before this request, or fail; by default a peer without a leader still reports a single pin that it has"),
	param.Query("local-read", param.Bool, func(r *api.ReadPoint) *bool { return &r.Local },
		"answer from this peer's own pinset, which may lack recent writes; needs no leader"),
	param.Query("wait-index", param.Index, func(r *api.ReadPoint) *uint64 { return &r.Index },
		"wait until this log index, the `X-Cluster-Index` of a write, is applied, instead of asking the leader"),
)}

// local limits a request to the peer that receives it.
func local[In any](field func(*In) *bool) param.Param[In] {
	return param.Query("local", param.Bool, field, "only this peer")
}
