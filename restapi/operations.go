package restapi

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// bound returns the routes of declared operations whose handlers run on this peer. They adapt the interfaces of
// this package, whose implementations forward to the leader themselves.
func (s *server) bound(bindings ...operation.Binding) []entry {
	var entries []entry
	for _, b := range bindings {
		entries = append(entries, s.endpoints(b.Endpoints())...)
	}
	return entries
}

func (s *server) endpoints(endpoints []operation.Endpoint) []entry {
	var entries []entry
	for _, e := range endpoints {
		entries = append(entries, s.entryOf(e, func(w http.ResponseWriter, r *http.Request, q *query) {
			values := e.Serve(r.Context(), operation.Request{Source: s.source(r, q), ID: func() (string, error) { return requestID(r) },
				Warn: func(text string) { route.Warn(w.Header(), text) }})
			if e.Stream {
				stream(s.responder, w, r, values, encodeItem)
				return
			}
			for value, err := range values {
				if file, ok := value.(operation.File); ok && err == nil {
					out := newAttachment(w, file.Name, "")
					s.endAttachment(out, r, file.Write(out))
				} else {
					s.respond(w, r, value, err)
				}
				return
			}
			w.WriteHeader(http.StatusNoContent)
		}))
	}
	return entries
}

// encodeItem writes an item of a declared list. A pin gets the form that it has in other listings, with
// empty lists instead of null.
func encodeItem(e *encoder, item any) {
	sorted, ok := item.(api.SortedPin)
	if !ok || sorted.Incomplete {
		e.value(item)
		return
	}
	e.raw(`{"pin":`)
	e.pin(sorted.Pin)
	if sorted.Bytes != nil {
		e.raw(`,"bytes":`)
		e.unsigned(*sorted.Bytes)
	}
	e.raw(`,"cursor":`)
	e.text(sorted.Cursor)
	e.raw("}")
}

// declaration is an operation.Op or an operation.List.
type declaration[In any] interface {
	Endpoint() operation.Endpoint
	Parse(param.Source) (In, error)
}

// custom returns the route of a declared operation whose handler writes the response itself. also has a value of
// each further response type.
func custom[In any](s *server, d declaration[In], serve func(http.ResponseWriter, *http.Request, In), also ...any) entry {
	e := d.Endpoint()
	e.Responses = append(e.Responses, also...)
	return s.entryOf(e, func(w http.ResponseWriter, r *http.Request, q *query) {
		in, err := d.Parse(s.source(r, q))
		if err != nil {
			s.fail(w, r, err)
			return
		}
		serve(w, r, in)
	})
}

// entryOf puts before serve what e declares about the query string, caching and freshness.
func (s *server) entryOf(e operation.Endpoint, serve handler) entry {
	readsQuery := e.Strict || len(e.All()) > 0
	o := entry{e.Route, func(w http.ResponseWriter, r *http.Request, q *query) {
		if e.Strict {
			q.rejectUnread(r)
		}
		if readsQuery && q.err != nil {
			s.fail(w, r, q.err)
			return
		}
		if e.NoStore {
			w.Header().Set("Cache-Control", "no-store")
		}
		serve(w, r, q)
	}}
	switch e.Freshness {
	case operation.ReadPoint:
		return s.withReadPoint(o, asksOnlyThisPeer(e.All()))
	case operation.Lookup:
		return s.withReadPoint(o, func(*query) bool { return true })
	case operation.Refreshed:
		o.serve = s.refreshed(o.serve)
	}
	return o
}

func (s *server) source(r *http.Request, q *query) param.Source {
	return param.Source{Query: q.values, Path: func(name string) string { return pathVar(r, name) }, Now: s.now(), Body: r.Body,
		BaseURL: func() string { return forwarded.BaseURL(r) }}
}
