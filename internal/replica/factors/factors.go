package factors

import "github.com/holdfast-ipfs/holdfast/api"

// Source has the current defaults. The cluster's failure detector may implement it, because the released
// configurations of the cluster can gain no field.
type Source interface {
	DefaultFactors() (lo, hi int)
}

// Current returns policy with the factors of source, which may be nil.
func Current(source Source, policy api.Policy) api.Policy {
	if source != nil {
		policy.ReplicationFactorMin, policy.ReplicationFactorMax = source.DefaultFactors()
	}
	return policy
}
