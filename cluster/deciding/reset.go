package deciding

import (
	"cmp"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
)

// resetOptions returns the options of the caller's pin that a request starts from. A request that names nothing asks
// for the entire DAG, as in Kubo, and can mean only the protection by its force.
func resetOptions(req *api.PinRequest, current *api.Pin) (api.PinOptions, error) {
	base := req.Reset.Apply(current.PinOptions)
	named := req.Options
	if named.Mode == api.ModeRecursive {
		named.Mode = ""
	}
	if !req.Keep && req.Reset.IsZero() && named.Same(api.PinOptions{}) {
		base.Mode, base.Protect = "", base.Protect && !req.Force
	}
	if len(req.Reset.Clear) > 0 && current.Protect && !base.Protect && !req.Options.Protect && !reduction.Permitted(req.By, req.Force, true) {
		return base, api.Errorf(api.CodeProtected, "%s is protected; to clear that use 'cluster-ctl pin add --force --clear protect', "+
			"or force=true in the REST API", req.Cid)
	}
	return base, nil
}

// amendOptions returns the options of an existing pin after a request, which changes only those that it names.
// requested includes what an update inherits.
func amendOptions(req *api.PinRequest, requested api.PinOptions, current *api.Pin) (api.PinOptions, error) {
	base, err := resetOptions(req, current)
	options := base.Amended(requested)
	if req.Keep {
		options = mergeOptions(requested, base)
	}
	options = mergeWithMFS(api.Pin{Cid: req.Cid, PinOptions: requested}, *current, options)
	return options, cmp.Or(err, options.Validate()) // the merged options may exceed a limit
}

// withoutInherited returns options without those that are only the cluster's defaults.
func withoutInherited(options api.PinOptions, from api.Inherited, named *api.PinOptions) api.PinOptions {
	if from.Replication {
		options.ReplicationFactorMin, options.ReplicationFactorMax = 0, 0
	}
	if from.Require {
		options.Require = named.Require
	}
	if from.Avoid {
		options.Avoid = named.Avoid
	}
	return options
}
