package deciding

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// inherited reports which options come from the cluster's defaults rather than from a user.
// requested holds the request's options, options the merged ones before defaults are applied, and
// before the flags of the pin they were merged from.
func inherited(requested, options *api.PinOptions, before api.Inherited) api.Inherited {
	noFactors := func(o *api.PinOptions) bool { return o.ReplicationFactorMin == 0 && o.ReplicationFactorMax == 0 }
	return api.Inherited{
		Replication: noFactors(options) || before.Replication && noFactors(requested),
		Require:     len(options.Require) == 0 || before.Require && len(requested.Require) == 0,
		Avoid:       len(options.Avoid) == 0 || before.Avoid && len(requested.Avoid) == 0,
	}
}

func unionInherited(a, b api.Inherited) api.Inherited {
	return api.Inherited{Replication: a.Replication || b.Replication, Require: a.Require || b.Require, Avoid: a.Avoid || b.Avoid}
}

// storedInherited returns the flags to store with a pin: none until the command version supports
// them, and none for empty constraints.
func storedInherited(version uint32, i api.Inherited, options *api.PinOptions) api.Inherited {
	if version < (state.SetPolicyCommand{}).Version() { // introduced in the same version
		return api.Inherited{}
	}
	i.Require, i.Avoid = i.Require && len(options.Require) > 0, i.Avoid && len(options.Avoid) > 0
	return i
}
