package httpserver

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
)

// A client at its request limit is rejected until one finishes. Other clients are not.
func TestPerClientLimit(t *testing.T) {
	started, finish := make(chan struct{}), make(chan struct{})
	a := API{PerClient: 2, Deny: DenyREST}
	handler := a.limitRequests(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/long" {
			started <- struct{}{}
			<-finish
		}
	}))
	ask := func(path, from, forwarded string) int {
		r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
		r.RemoteAddr = from
		if forwarded != "" {
			r.Header.Set("X-Forwarded-For", forwarded)
		}
		handler.ServeHTTP(w, r)
		return w.Code
	}
	ended := make(chan int)
	for range 2 {
		go func() { ended <- ask("/long", "198.51.100.1:1000", "") }()
		<-started
		go func() { ended <- ask("/long", "10.0.0.8:1000", "198.51.100.3") }()
		<-started
	}
	for _, test := range []struct {
		name, from, forwarded string
		want                  int
	}{
		{"the same again", "198.51.100.1:2000", "", http.StatusTooManyRequests},
		{"the same with a claim", "198.51.100.1:2000", "203.0.113.9", http.StatusTooManyRequests},
		{"another", "198.51.100.2:1000", "", http.StatusOK},
		{"the same through a proxy", "127.0.0.1:1000", "203.0.113.9, 198.51.100.1", http.StatusTooManyRequests},
		{"another through a proxy", "10.0.0.7:1000", "198.51.100.1, 203.0.113.9", http.StatusOK},
		{"one whom a neighbour has named", "198.51.100.3:1000", "", http.StatusOK},
		{"that one through a proxy", "10.0.0.7:1000", "198.51.100.3", http.StatusOK},
		{"the neighbour again", "10.0.0.8:1000", "198.51.100.3", http.StatusTooManyRequests},
		{"this machine", "127.0.0.1:1000", "", http.StatusOK},
		{"this machine by IPv6", "[::1]:1000", "", http.StatusOK},
		{"a unix socket", "@", "", http.StatusOK},
	} {
		if got := ask("/", test.from, test.forwarded); got != test.want {
			t.Errorf("%s: %d, want %d", test.name, got, test.want)
		}
	}
	close(finish)
	for range 4 {
		if code := <-ended; code != http.StatusOK {
			t.Error(code)
		}
	}
	if got := ask("/", "198.51.100.1:2000", ""); got != http.StatusOK {
		t.Errorf("afterwards: %d", got)
	}
}

// At the total limit, a new request evicts the oldest request of the busiest client, even if that
// is blocked in a write.
func TestOldestRequestIsEvicted(t *testing.T) {
	a := API{MaxConcurrent: 3, Deny: DenyREST}
	started := make(chan string)
	server := httptest.NewServer(a.limitRequests(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/short" {
			return
		}
		started <- r.URL.Path
		for {
			if _, err := w.Write(make([]byte, 1<<20)); err != nil { // until it is aborted
				return
			}
		}
	})))
	defer server.Close()
	begin := func(path, client string) *http.Response {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Forwarded-For", client)
		got := make(chan *http.Response, 1)
		go func() {
			response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
			if err != nil {
				t.Error(err)
			}
			got <- response
		}()
		if path != "/short" {
			<-started
		}
		return <-got
	}
	few, first, second := begin("/few", "198.51.100.1"), begin("/first", "203.0.113.9"), begin("/second", "203.0.113.9")
	if late := begin("/short", "192.0.2.1"); late == nil || late.StatusCode != http.StatusOK {
		t.Fatalf("the newcomer: %v", late)
	}
	if _, err := io.Copy(io.Discard, first.Body); err == nil {
		t.Error("the oldest of who has most ended as if it were whole")
	}
	for name, response := range map[string]*http.Response{"few": few, "second": second} {
		if _, err := io.CopyN(io.Discard, response.Body, 64<<20); err != nil {
			t.Errorf("%s was broken off: %v", name, err)
		}
		response.Body.Close()
	}
}

func TestInventedAddressesEvictOnlyTheirSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := make(chan context.Context)
		handler := evictExcess(5, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			started <- r.Context()
			<-t.Context().Done()
		}))
		begin := func(from string, headers ...string) context.Context {
			go func() {
				defer func() { _ = recover() }() // an evicted request aborts
				askFrom(handler, from, "/", headers...)
			}()
			return <-started
		}
		first, second := begin("10.0.0.1"), begin("10.0.0.1")
		for i := range 10 {
			begin("10.0.0.2", fmt.Sprint("X-Forwarded-For: 192.0.2.", i))
		}
		if first.Err() != nil || second.Err() != nil {
			t.Error("another client's request was evicted")
		}
	})
}
