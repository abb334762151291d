package sharding

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
)

// CheckCode refuses a code that the operator has not allowed in a namespace, or that takes more space than the
// replicas which it may have. Administrators are exempt, which the caller checks.
func CheckCode(namespace api.Namespace, code api.Erasure) error {
	if !defaultcode.Allows(namespace, code) {
		return api.Errorf(api.CodeForbidden, "namespace %s may not use erasure code %s (allowed: %s); omit the code or choose an allowed one, "+
			"or have erasure-allowed changed", namespace.Name, code, defaultcode.Allowed(namespace))
	}
	if most := int64(namespace.Quota.MaxReplication); most > 0 && int64(code.Width()) > most*int64(code.Data()) {
		return api.Errorf(api.CodeOverQuota, "erasure code %s takes more space than max-replication %d of namespace %s allows; "+
			"use fewer parity shards or none, or have max-replication raised", code, most, namespace.Name)
	}
	return nil
}

// checkAllowed is CheckCode for a conversion. A namespace may keep its code, and cancel the conversion away from it. The code
// of a shared pin gives no such right, or it would outlast the namespace that was allowed to choose it.
func (l *Leader) checkAllowed(by api.Caller, set claims.Set, code api.Erasure) error {
	cancels := set.Pin.Sharding != nil && set.Pin.Sharding.Erasure == code && !set.Shared(by.In())
	if by.May(api.ScopeAdmin) || cancels || set.FormOf(by.In()) == api.Form(code) {
		return nil
	}
	namespace, _ := l.State.Namespace(by.In())
	return CheckCode(namespace, code)
}
