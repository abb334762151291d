package restapi

import (
	"context"
	"iter"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// Tenancy manages namespaces and API tokens, and reports usage and the audit log. Every method takes
// the caller from ctx (api.CallerOf). A caller without the admin scope may use only Namespace,
// Namespaces, UsageReport and Audit, and sees only its own namespace. Naming another one is
// forbidden, whether or not it exists.
type Tenancy interface {
	CreateNamespace(ctx context.Context, name string, settings api.NamespaceChange) (api.Namespace, error)
	UpdateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error)
	// RemoveNamespace removes an empty namespace, its tokens and its webhooks. With force, it unpins everything first.
	RemoveNamespace(ctx context.Context, name string, force bool) error
	Namespace(ctx context.Context, name string) (api.Namespace, error)
	// Namespaces returns the namespaces that the caller may see, sorted by name.
	Namespaces(ctx context.Context) ([]api.Namespace, error)

	// CreateToken stores a token with the Name, Namespace, Scopes and ExpiresAt of the argument, and
	// returns it with its ID and Secret.
	CreateToken(ctx context.Context, token api.Token) (api.Token, error)
	// Tokens yields the API tokens of a namespace, or of all if namespace is api.AllNamespaces. It
	// omits the single-use tokens behind upload URLs.
	Tokens(ctx context.Context, namespace string) iter.Seq2[api.Token, error]
	RevokeToken(ctx context.Context, id string) error

	// UsageReport returns the usage of a namespace, with one entry per day from the day of since until
	// today. A zero since means all recorded days.
	UsageReport(ctx context.Context, namespace string, since time.Time) (api.UsageReport, error)
	// Audit yields the records that query selects. If it names no namespace, an administrator gets
	// the records of all namespaces and any other caller those of its own.
	Audit(ctx context.Context, query api.AuditQuery) iter.Seq2[api.AuditRecord, error]
}

func (s *server) tenancyOperations() []operation {
	if s.config.Tenancy == nil {
		return nil
	}
	return slices.Concat(s.namespaceOperations(), s.usageOperations(), s.tokenOperations(), s.auditOperations())
}

// tenancyWriteErrors are the error codes of the routes that change a namespace or token.
var tenancyWriteErrors = []api.Code{api.CodeNoLeader, api.CodeUnknownOutcome}

func (s *server) auditOperations() []operation {
	return []operation{s.withReadPoint(op("GET", "/audit", s.audit, route.Route{
		Scope:   api.ScopeRead,
		Summary: "Lists who changed what and when, oldest first. Without the scope `admin`, a token gets the records of its own namespace.",
		Params: []route.Param{
			{Name: "cid", Kind: route.Cid, Description: "only records about this CID"},
			{Name: "namespace", Kind: route.Text, Description: "only records of this namespace, which may have been removed; default: all"},
			{Name: "token", Kind: route.Text, Description: "only changes made with the token of this ID"},
			{Name: "since", Kind: route.Time, Description: "only records from this time on"},
			{Name: "after", Kind: route.Count, Description: "start after this log index, the `index` of the last record of the previous page"},
			{Name: "limit", Kind: route.Count,
				Description: "stop after this many records and any others with the same `index`; default: no limit"},
		},
		Responses: []any{api.AuditRecord{}}, Stream: true, Example: "namespace=acme&limit=100"}))}
}

func (s *server) audit(w http.ResponseWriter, r *http.Request, q *query) {
	query := api.AuditQuery{Namespace: q.namespaces("namespace"), Cid: q.cid("cid"), Token: q.text("token"),
		Since: q.timestamp("since"), After: q.index("after"), Limit: q.count("limit")}
	if query.Token != "" {
		q.rejectWith("token", api.ValidateTokenID(query.Token))
	}
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	stream(s.responder, w, r, s.config.Tenancy.Audit(r.Context(), query), encodeValue)
}

// encodeValue encodes an item of a listing with encoding/json.
func encodeValue[T any](e *encoder, item T) { e.value(item) }

// namespaces parses a parameter whose value is a namespace name, or "*" for all namespaces.
func (q *query) namespaces(name string) string {
	text := q.text(name)
	if text != "" && text != api.AllNamespaces {
		q.rejectWith(name, api.ValidateNamespace(text))
	}
	return text
}

// rejectUnread fails a request that has a body, or a parameter that is undeclared, empty or
// repeated. Other routes ignore these, but here ignoring them could create a namespace without its
// quota or a token without its expiry.
func (q *query) rejectUnread(r *http.Request) {
	if q.err == nil && r.ContentLength != 0 {
		var first [1]byte
		if n, _ := r.Body.Read(first[:]); n > 0 {
			q.err = api.Errorf(api.CodeInvalid, "this request takes no body; give its parameters in the query string")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(q.values)) {
		switch values := q.values[name]; {
		case q.err != nil:
		case !q.known[name] && name != route.NamespaceParam: // a client may send its namespace with every request
			q.err = api.Errorf(api.CodeInvalid, "unknown parameter %q; the parameters are %s",
				name, strings.Join(slices.Sorted(maps.Keys(q.known)), ", "))
		case len(values) > 1:
			q.err = api.Errorf(api.CodeInvalid, "parameter %s is given %d times; give it once", name, len(values))
		case values[0] == "":
			q.err = api.Errorf(api.CodeInvalid, "parameter %s is empty; give it a value or omit it", name)
		}
	}
}
