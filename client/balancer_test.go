package client_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// bufferingProxy reads the entire request before it responds, as nginx does by default.
type bufferingProxy func(r *http.Request, body []byte) (status int, response string)

func (p bufferingProxy) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body)
	}
	status, response := p(r, body)
	w := httptest.NewRecorder()
	w.Header().Set("Server", "nginx")
	w.WriteHeader(status)
	w.Body.WriteString(response)
	return w.Result(), nil
}

func (p bufferingProxy) client(t *testing.T) *client.Client {
	c, err := client.New(client.Config{HTTPClient: &http.Client{Transport: p}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestBulkBehindABufferingProxy(t *testing.T) {
	const lines = 20_000 // more than the client sends without a result
	for _, limit := range []int{1 << 30, 100_000} {
		synctest.Test(t, func(t *testing.T) {
			next := 1
			c := bufferingProxy(func(r *http.Request, body []byte) (int, string) {
				if len(body) > limit {
					return http.StatusRequestEntityTooLarge, ""
				}
				if first := r.URL.Query().Get("line"); first != strconv.Itoa(next) {
					t.Errorf("a request begins with line %s, want %d", first, next)
				}
				n := bytes.Count(body, []byte("\n"))
				next += n
				return http.StatusOK, strings.Repeat("{}\n", n) + `{"end":true}` + "\n"
			}).client(t)
			n, err := count(c.Bulk(t.Context(), func(yield func(api.BulkLine) bool) {
				var line api.BulkLine
				line.Cid = cidA
				for i := 0; i < lines && yield(line); i++ {
				}
			}, ""))
			if n != lines || err != nil {
				t.Errorf("limit %d: %d results, %v", limit, n, err)
			}
		})
	}
}

func TestRetriesThroughALoadBalancer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests, keys := 0, map[string]bool{}
		c := bufferingProxy(func(r *http.Request, _ []byte) (int, string) {
			requests++
			keys[r.Header.Get("Idempotency-Key")] = true
			return []int{200, 502, 503}[requests%3], "{}"
		}).client(t)
		if _, err := c.Pin(t.Context(), cidA, api.PinOptions{}); err != nil || len(keys) != 1 {
			t.Errorf("a write with the keys %v: %v", keys, err)
		}
		if _, err := c.Version(t.Context()); err != nil || requests != 6 {
			t.Errorf("a read after %d requests: %v", requests, err)
		}
	})
}
