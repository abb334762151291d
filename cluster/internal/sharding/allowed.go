package sharding

import "github.com/holdfast-ipfs/holdfast/api"

// CheckCode refuses a code that takes more space than the replicas which a namespace may have.
func CheckCode(namespace api.Namespace, code api.Erasure) error {
	if most := int64(namespace.Quota.MaxReplication); most > 0 && int64(code.Width()) > most*int64(code.Data()) {
		return api.Errorf(api.CodeOverQuota, "erasure code %s takes more space than max-replication %d of namespace %s allows; "+
			"use fewer parity shards or none, or have max-replication raised", code, most, namespace.Name)
	}
	return nil
}
