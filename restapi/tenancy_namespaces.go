package restapi

import (
	"context"
	"net/http"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// namespaceParams are the settings of a namespace.
var namespaceParams = route.Set{Name: "namespace settings", Params: []route.Param{
	{Name: "max-bytes", Kind: route.Text, Description: "limit on the size of all pins, such as `10GiB`, not counting replicas; 0: none"},
	{Name: "max-pins", Kind: route.Count, Description: "limit on the number of pins; 0: none"},
	{Name: "max-pending", Kind: route.Count, Description: "limit on the pins whose content is not complete yet; 0: none"},
	{Name: "max-rate", Kind: route.Count, Description: "limit on the requests per second on each peer; 0: none"},
	{Name: "max-replication", Kind: route.Count, Description: "limit on the replication factor of a pin; 0: none"},
	{Name: "unpin-guard", Kind: route.Bool, Description: "require confirmation of mass unpins"},
}}

func (s *server) namespaceOperations() []operation {
	const path = "/namespaces/{name}"
	return []operation{
		s.withReadPoint(op("GET", "/namespaces", noParams(s.listNamespaces), route.Route{
			Scope:     api.ScopeRead,
			Summary:   "Lists the namespaces by name, with their quotas and usage. Without the scope `admin`, a token gets only its own.",
			Responses: []any{api.Namespace{}}, Stream: true})),
		s.withReadPoint(op("GET", path, noParams(s.getNamespace), route.Route{
			Scope:     api.ScopeRead,
			Summary:   "Returns a namespace with its quota and usage. Without the scope `admin`, a token can read only its own.",
			Responses: []any{api.Namespace{}}, Errors: []api.Code{api.CodeNotFound}})),
		op("POST", path, s.writeNamespace(Tenancy.CreateNamespace), route.Route{
			Scope: api.ScopeAdmin, Audited: true,
			Summary: "Creates a namespace, or fails if the name is taken. Without settings it has no limits and no unpin guard. " +
				"See [namespaces](../guides/namespaces.md).",
			Sets: []route.Set{namespaceParams}, Responses: []any{api.Namespace{}},
			Errors: withCodes(tenancyWriteErrors, api.CodeConflict, api.CodeUnsupported), Example: "max-bytes=10GiB&max-pending=100"}),
		op("PATCH", path, s.writeNamespace(Tenancy.UpdateNamespace), route.Route{
			Scope: api.ScopeAdmin, Audited: true,
			Summary: "Changes the given settings of a namespace. A limit below the current usage removes no pins.",
			Sets:    []route.Set{namespaceParams}, Responses: []any{api.Namespace{}},
			Errors: withCodes(tenancyWriteErrors, api.CodeNotFound, api.CodeUnsupported), Example: "max-bytes=10GiB"}),
		op("DELETE", path, s.removeNamespace, route.Route{
			Scope: api.ScopeAdmin, Audited: true,
			Summary: "Removes a namespace that has no pins, with its tokens, webhooks and usage history.",
			Params:  []route.Param{{Name: "force", Kind: route.Bool, Description: "first unpin everything in the namespace"}},
			Errors:  withCodes(tenancyWriteErrors, api.CodeNotFound, api.CodeConflict)}),
	}
}

func (s *server) listNamespaces(w http.ResponseWriter, r *http.Request) {
	all, err := s.config.Tenancy.Namespaces(r.Context())
	if err != nil {
		s.fail(w, r, err)
		return
	}
	stream(s.responder, w, r, func(yield func(api.Namespace, error) bool) {
		for _, namespace := range all {
			if !yield(namespace, nil) {
				return
			}
		}
	}, encodeValue)
}

func (s *server) getNamespace(w http.ResponseWriter, r *http.Request) {
	name := pathVar(r, "name")
	if err := api.ValidateNamespace(name); err != nil {
		s.fail(w, r, err)
		return
	}
	namespace, err := s.config.Tenancy.Namespace(r.Context(), name)
	s.respond(w, r, namespace, err)
}

// writeNamespace returns the handler that creates or updates a namespace with a method of Tenancy.
func (s *server) writeNamespace(write func(Tenancy, context.Context, string, api.NamespaceChange) (api.Namespace, error)) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		q.rejectUnread(r)
		name, change := q.pathNamespace(r), q.namespaceChange()
		if q.err != nil {
			s.fail(w, r, q.err)
			return
		}
		namespace, err := write(s.config.Tenancy, r.Context(), name, change)
		s.respond(w, r, namespace, err)
	}
}

func (s *server) removeNamespace(w http.ResponseWriter, r *http.Request, q *query) {
	q.rejectUnread(r) // ignoring an unknown parameter such as dry-run would really remove the namespace
	name, force := q.pathNamespace(r), q.boolean("force", false)
	if q.err == nil {
		q.err = s.config.Tenancy.RemoveNamespace(r.Context(), name, force)
	}
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// pathNamespace returns the namespace that the path names.
func (q *query) pathNamespace(r *http.Request) string {
	name := pathVar(r, "name")
	if q.err == nil {
		q.err = api.ValidateNamespace(name)
	}
	return name
}

// namespaceChange parses the query parameters that set a namespace's quota and mass-unpin guard.
func (q *query) namespaceChange() api.NamespaceChange {
	change := api.NamespaceChange{MaxPins: q.limit64("max-pins"), MaxPending: q.limit64("max-pending"),
		MaxRate: q.limit32("max-rate"), MaxReplication: q.limit32("max-replication")}
	if text := q.text("max-bytes"); text != "" {
		size, err := syntax.Size(text)
		q.rejectWith("max-bytes", err)
		change.MaxBytes = &size
	}
	if q.text("unpin-guard") != "" {
		on := q.boolean("unpin-guard", false)
		change.UnpinGuard = &on
	}
	return change
}

// limit64 parses a quota limit, where 0 means none. It returns nil if the parameter is absent.
func (q *query) limit64(name string) *uint64 { return parseLimit[uint64](q, name) }

// limit32 parses a quota limit that must fit in 32 bits. It returns nil if the parameter is absent.
func (q *query) limit32(name string) *uint32 { return parseLimit[uint32](q, name) }

func parseLimit[T uint32 | uint64](q *query, name string) *T {
	text := q.text(name)
	if text == "" {
		return nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	limit := T(n)
	if err != nil || uint64(limit) != n {
		q.reject(name, "a number from 1 to "+strconv.FormatUint(uint64(^T(0)), 10)+", or 0 for no limit")
	}
	return &limit
}
