package client

import (
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func addQuery(p api.AddParams) url.Values {
	q := p.PinOptions.Query()
	if p.ExpireIn > 0 {
		q.Del("expire-at")
		q.Set("expire-in", p.ExpireIn.String())
	}
	setText(q, "format", p.Format)
	setText(q, "layout", p.Layout)
	setText(q, "chunker", p.Chunker)
	setText(q, "hash", p.HashFun)
	q.Set("cid-version", strconv.Itoa(p.CidVersion))
	q.Set("raw-leaves", strconv.FormatBool(p.RawLeaves))
	q.Set("stream-channels", strconv.FormatBool(p.StreamChannels))
	setBool(q, "wrap-with-directory", p.Wrap)
	setBool(q, "local", p.Local)
	setBool(q, "progress", p.Progress)
	setBool(q, "no-pin", p.NoPin)
	setBool(q, "only-hash", p.OnlyHash)
	return q
}

func localQuery(local bool) url.Values {
	q := url.Values{}
	setBool(q, "local", local)
	return q
}

// filterQuery encodes f, except After and Limit. typesName is the parameter for f.Types, which is
// "filter" on routes inherited from IPFS Cluster.
func filterQuery(f api.PinFilter, typesName string) url.Values {
	q := url.Values{}
	var types []string
	for _, t := range f.Types {
		types = append(types, string(t))
	}
	setText(q, typesName, strings.Join(types, ","))
	if f.Peer != "" {
		q.Set("peer", f.Peer.String())
	}
	setText(q, namespaceParam, f.Namespace)
	setText(q, "name", f.Name)
	setText(q, "name-prefix", f.NamePrefix)
	for key, value := range f.Meta {
		q.Set("meta-"+key, value)
	}
	setTime(q, "created-after", f.CreatedAfter)
	setTime(q, "created-before", f.CreatedBefore)
	return q
}

// statusQuery encodes query, except After and Limit.
func statusQuery(query api.StatusQuery) url.Values {
	q := filterQuery(query.Pins, "type")
	setBool(q, "local", query.Local)
	if query.Filter != api.StatusUndefined {
		q.Set("filter", query.Filter.String())
	}
	setText(q, "cids", joinCommas(query.Cids))
	return q
}

func setTime(q url.Values, name string, at time.Time) {
	if !at.IsZero() {
		q.Set(name, at.Format(time.RFC3339Nano))
	}
}

func setText(q url.Values, name, value string) {
	if value != "" {
		q.Set(name, value)
	}
}

func setInt(q url.Values, name string, value int) {
	if value != 0 {
		q.Set(name, strconv.Itoa(value))
	}
}

func setBool(q url.Values, name string, value bool) {
	if value {
		q.Set(name, "true")
	}
}

func joinCommas[T interface{ String() string }](items []T) string {
	var out []string
	for _, item := range items {
		out = append(out, item.String())
	}
	return strings.Join(out, ",")
}

// withReadPoint returns q with the parameters for at, without modifying q.
func withReadPoint(q url.Values, at api.ReadPoint) url.Values {
	if at == (api.ReadPoint{}) {
		return q
	}
	q = maps.Clone(q)
	if q == nil {
		q = url.Values{}
	}
	setBool(q, "consistent", at.Consistent)
	if at.Index > 0 {
		q.Set("wait-index", strconv.FormatUint(at.Index, 10))
	}
	return q
}

const namespaceParam = "namespace"

// withNamespace returns q with the namespace parameter, unless it has one, without modifying q.
func withNamespace(q url.Values, namespace string) url.Values {
	if namespace == "" || q.Has(namespaceParam) {
		return q
	}
	out := url.Values{namespaceParam: {namespace}}
	maps.Copy(out, q)
	return out
}

func listQuery(filter api.PinFilter) url.Values {
	q := filterQuery(filter, "filter")
	setText(q, "after", filter.After.String())
	setInt(q, "limit", filter.Limit)
	return q
}
