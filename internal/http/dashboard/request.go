package dashboard

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

const (
	pageSize     = 50
	pageTimeout  = 30 * time.Second // for a page or an action, other than an upload or download
	partTimeout  = 3 * time.Second  // for a part that a page can do without
	maxFormBytes = 64 << 10
)

// request is one request of a browser.
type request struct {
	*dashboard
	w        http.ResponseWriter
	r        *http.Request
	query    url.Values
	admitted bool       // Sessions has identified the caller
	caller   api.Caller // valid if admitted
	problem  *api.Error // why the submitted form failed
	warnings warnings
	deadline time.Time
}

func (d *dashboard) newRequest(w http.ResponseWriter, r *http.Request) *request {
	return &request{dashboard: d, w: w, r: r, query: r.URL.Query(), deadline: time.Now().Add(pageTimeout)}
}

func (v *request) run(serve handler) {
	if err := serve(v); err != nil {
		v.fail(err)
	}
}

// context returns the context for a page's calls to the API.
func (v *request) context() (context.Context, context.CancelFunc) {
	return context.WithDeadline(v.r.Context(), v.deadline)
}

func (v *request) may(scope api.Scope) bool { return v.admitted && v.caller.May(scope) }

// namespace returns the namespace that the URL selects, by default the caller's.
func (v *request) namespace() string { return cmp.Or(v.query.Get("namespace"), v.caller.In()) }

// namespaceOrAll is like namespace, but an administrator's default is all namespaces.
func (v *request) namespaceOrAll() string {
	if v.query.Get("namespace") == "" && v.may(api.ScopeAdmin) {
		return api.AllNamespaces
	}
	return v.namespace()
}

// field returns a field of the submitted form without surrounding space.
func (v *request) field(name string) string { return strings.TrimSpace(v.r.PostForm.Get(name)) }

// form returns a handler that parses a form and runs action. If that fails and page is not nil, it
// shows page again with the error and the submitted values.
func form(action, page handler) handler {
	return func(v *request) error {
		v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxFormBytes)
		if err := v.r.ParseForm(); err != nil {
			if tooLarge := new(http.MaxBytesError); errors.As(err, &tooLarge) {
				return api.Errorf(api.CodeTooLarge, "the form has more than %d bytes; shorten its values", maxFormBytes)
			}
			return api.Errorf(api.CodeInvalid, "the form cannot be read: %w; reload the page and try again", err)
		}
		err := action(v)
		if err == nil || page == nil {
			return err
		}
		v.problem, v.deadline = describeError(err), time.Now().Add(pageTimeout)
		if page(v) != nil {
			return err
		}
		return nil
	}
}

// redirect sends the browser to a page, which then shows the notice with the given key, if any.
// After a warning it shows that and a link instead, because anyone could put text in a URL or a cookie.
func (v *request) redirect(to, notice string) error {
	if len(v.warnings.list()) > 0 {
		return render(v, view{Template: "warned", Title: "Done, with a warning", Address: to}, noticeText(notice))
	}
	if notice != "" {
		to = withParams(to, "done", notice)
	}
	v.w.Header().Set("Location", forwarded.Root(v.r)+strings.TrimPrefix(to, "/")) // http.Redirect would make it absolute
	v.w.WriteHeader(http.StatusSeeOther)
	return nil
}

// withParams returns a local URL with pairs of query parameters set. An empty value removes one.
func withParams(link string, pairs ...string) string {
	path, rawQuery, _ := strings.Cut(link, "?")
	query, _ := url.ParseQuery(rawQuery) // keeps the valid parameters
	for i := 0; i+1 < len(pairs); i += 2 {
		if query.Set(pairs[i], pairs[i+1]); pairs[i+1] == "" {
			query.Del(pairs[i])
		}
	}
	if len(query) == 0 {
		return path
	}
	return path + "?" + query.Encode()
}

// here returns the request's URL with pairs of query parameters changed.
func (v *request) here(pairs ...string) string {
	return withParams(v.r.URL.RequestURI(), append(pairs, "done", "")...)
}

// in returns the API client for the namespace that the URL selects.
func (v *request) in() *client.Client { return v.client.In(v.namespace()) }

// call sends a request for which the client has no method. The caller must close the response's body.
func (v *request) call(ctx context.Context, method, link string, header http.Header) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, apiURL+link, nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(r.Header, header)
	response, err := v.transport.RoundTrip(r)
	if err != nil || response.StatusCode < http.StatusMultipleChoices {
		return response, err
	}
	defer response.Body.Close()
	body := struct {
		Message string   `json:"message"`
		Reason  api.Code `json:"reason"`
	}{response.Status, api.CodeOfHTTPStatus(response.StatusCode)}
	_ = json.NewDecoder(io.LimitReader(response.Body, maxFormBytes)).Decode(&body) // the status is the fallback
	return nil, &api.Error{Code: body.Reason, Message: body.Message}
}

// part is data that a page can do without. The page shows Err in its place.
type part[T any] struct {
	Value T
	Err   *api.Error
}

// load fills p in a goroutine of group, within partTimeout.
func (p *part[T]) load(ctx context.Context, group *sync.WaitGroup, get func(context.Context) (T, error)) {
	group.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, partTimeout)
		defer cancel()
		var err error
		if p.Value, err = get(ctx); err != nil {
			p.Err = describeError(err)
		}
	})
}

// collect returns up to limit items after skipping some, and whether there are more.
func collect[T any](items iter.Seq2[T, error], skip, limit int) (page []T, more bool, err error) {
	for item, err := range items {
		switch {
		case err != nil:
			return nil, false, err
		case skip > 0:
			skip--
		case len(page) == limit:
			return page, true, nil
		default:
			page = append(page, item)
		}
	}
	return page, false, nil
}

// permit returns the API's error for a missing scope. It is for pages that only show a form.
func (v *request) permit(scope api.Scope) error {
	if err := route.Permit(v.caller, scope); err != nil {
		return err
	}
	return nil
}
