package client

import (
	"maps"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// withReadPoint returns q with the parameters for at, without modifying q.
func withReadPoint(q url.Values, at api.ReadPoint) url.Values {
	if at == (api.ReadPoint{}) {
		return q
	}
	out := ops.Consistency.Values(at)
	maps.Copy(out, q)
	return out
}

const namespaceParam = route.NamespaceParam

// withNamespace returns q with the namespace parameter, unless it has one, without modifying q.
func withNamespace(q url.Values, namespace string) url.Values {
	if namespace == "" || q.Has(namespaceParam) {
		return q
	}
	out := url.Values{namespaceParam: {namespace}}
	maps.Copy(out, q)
	return out
}

// allocationsRequest sends the pin types under the name that IPFS Cluster knows too.
func allocationsRequest(filter api.PinFilter) ops.AllocationsRequest {
	req := ops.AllocationsRequest{Filter: filter, Types: filter.Types, Page: ops.Page{After: filter.After, Limit: filter.Limit}}
	req.Filter.Types = nil
	return req
}
