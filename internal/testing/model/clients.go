package model

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// actor is who sends a request.
type actor string

const (
	operator actor = ""         // the administrator
	owner    actor = "owner"    // a token with all the scopes of a customer
	program  actor = "program"  // one that cannot purge
	uploader actor = "uploader" // one that can only keep more
)

func (a actor) scopes() api.Scopes {
	scopes := []api.Scope{api.ScopeRead, api.ScopeAdd, api.ScopePin}
	if a != uploader {
		scopes = append(scopes, api.ScopeUnpin, api.ScopeName)
	}
	if a == owner {
		scopes = append(scopes, api.ScopePurge)
	}
	return api.NewScopes(scopes...)
}

// endpoint returns the load balancer or a random peer, which may be down.
func (r *run) endpoint() Endpoint {
	if balancer, exists := r.driver.Balancer(); exists && r.rng.IntN(3) > 0 {
		return balancer
	}
	return r.driver.Endpoint(oneOf(r.rng, r.live...))
}

// rest returns a client for the actor and namespace of a step.
func (r *run) rest(s Step) *client.Client { return r.restAt(r.endpoint(), s) }

// login identifies a client. Clients are kept, because each new one would ask for the peer's capabilities.
type login struct {
	Endpoint
	token string // empty for the operator
}

func (r *run) restAt(e Endpoint, s Step) *client.Client {
	key := login{e, r.tokens[s.Namespace][s.By].Secret}
	if r.clients[key] == nil {
		config := client.Config{Addrs: []string{e.REST}, Token: key.token, ForceHTTP: true,
			HTTPClient: &http.Client{Transport: recorder{r, e.Transport, e.REST, ""}}}
		if s.By == operator {
			config.User, config.Password = AdminUser, AdminPassword
		}
		r.clients[key] = must(client.New(config))
	}
	if s.By == operator {
		return r.clients[key].In(s.Namespace)
	}
	return r.clients[key]
}

// admin returns a client of the operator. namespace may be empty.
func (r *run) admin(namespace string) *client.Client { return r.rest(Step{Namespace: namespace}) }

// reader returns a client of the operator that fails instead of reading a stale pinset.
func (r *run) reader(namespace string) *client.Client {
	return r.admin(namespace).Reading(api.ReadPoint{Consistent: true})
}

// recorder notes the writes that succeed, for the coverage.
type recorder struct {
	run       *run
	next      http.RoundTripper
	base, api string
}

func (t recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if err == nil && request.Method != http.MethodGet && response.StatusCode < http.StatusMultipleChoices {
		t.run.mu.Lock()
		defer t.run.mu.Unlock()
		path := strings.TrimPrefix(request.URL.Path, must(url.Parse(t.base)).Path)
		t.run.routes = append(t.run.routes, t.api+request.Method+" "+path)
	}
	return response, err
}

// authorize gives a request to the proxy or the Pinning Service API the credentials of a step. The operator can
// use those APIs only in the default namespace.
func (r *run) authorize(request *http.Request, s Step) {
	if s.By == operator && cmp.Or(s.Namespace, api.DefaultNamespace) == api.DefaultNamespace {
		request.SetBasicAuth(AdminUser, AdminPassword)
	} else {
		request.Header.Set("Authorization", "Bearer "+r.tokens[s.Namespace][cmp.Or(s.By, owner)].Secret)
	}
}

// exchange sends a request and returns the body of a successful response.
func exchange(transport http.RoundTripper, request *http.Request) ([]byte, error) {
	response, err := (&http.Client{Transport: transport}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if failed := response.Trailer.Get("X-Stream-Error"); err == nil && failed != "" {
		err = api.Errorf(api.CodeInternal, "%s", failed)
	}
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = api.Errorf(api.CodeOfHTTPStatus(response.StatusCode), "%s: %.400s", response.Status, bytes.TrimSpace(body))
	}
	return body, err
}

// ipfs runs a command of Kubo's RPC API. file may be nil.
func (r *run) ipfs(ctx context.Context, e Endpoint, s Step, command string, query url.Values, file []byte) ([]byte, error) {
	var body io.Reader
	var contentType string
	if file != nil {
		body, contentType = form(file)
	}
	request := must(http.NewRequestWithContext(ctx, http.MethodPost, e.Proxy+"/api/v0/"+command+"?"+query.Encode(), body))
	if r.authorize(request, s); file != nil {
		request.Header.Set("Content-Type", contentType)
	}
	return exchange(recorder{r, e.Transport, e.Proxy, "proxy "}, request)
}

// serviceRequest is a pin of the Pinning Service API.
type serviceRequest struct {
	Cid     string            `json:"cid"`
	Origins []string          `json:"origins,omitempty"`
	Meta    map[string]string `json:"meta,omitempty"`
}

// service sends a write to the Pinning Service API, and returns the requestid. Retries have one idempotency key.
func (r *run) service(ctx context.Context, s Step, method, path string, pin *serviceRequest) (string, error) {
	var body io.Reader
	if pin != nil {
		body = bytes.NewReader(must(json.Marshal(pin)))
	}
	e := r.endpoint()
	request := must(http.NewRequestWithContext(ctx, method, e.Pinning+path, body))
	r.authorize(request, s)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", fmt.Sprint("step-", s.Seed))
	answer, err := exchange(recorder{r, e.Transport, e.Pinning, "pinning "}, request)
	if err != nil || pin == nil {
		return "", err
	}
	var status struct{ RequestID string }
	err = json.Unmarshal(answer, &status)
	return status.RequestID, err
}

// Gateway reads a path without credentials.
func Gateway(ctx context.Context, e Endpoint, path string) ([]byte, error) {
	return exchange(e.Transport, must(http.NewRequestWithContext(ctx, http.MethodGet, e.Gateway+path, nil)))
}

// form returns a multipart body with one file.
func form(file []byte) (body io.Reader, contentType string) {
	var out bytes.Buffer
	w := multipart.NewWriter(&out)
	must(must(w.CreateFormFile("file", "file")).Write(file))
	must(0, w.Close())
	return &out, w.FormDataContentType()
}

func collect[T any](items iter.Seq2[T, error]) (all []T, _ error) {
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		all = append(all, item)
	}
	return all, nil
}

// ask sends a request that the cluster must answer.
func ask[T any](r *run, do func(context.Context) (T, error)) (answer T) {
	r.insist(func(ctx context.Context) (err error) {
		answer, err = do(ctx)
		return err
	})
	return answer
}

// ignore drops the answer of a request.
func ignore[T any](_ T, err error) error { return err }
