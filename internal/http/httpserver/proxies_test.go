package httpserver

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
)

// proxied returns the handler of a server that trusts 10.0.0.0/24. It responds with the caller's
// address and the base URL.
func proxied(t *testing.T, config auth.Config) http.Handler {
	config.Proxies = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
	return open(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, api.CallerOf(r.Context()).From, " ", forwarded.BaseURL(r))
	}, func(a *API, s *Shared) { a.Listen = nil; s.Auth.Set(config) }).server.Handler
}

// askFrom sends a request with headers of the form "Name: value".
func askFrom(h http.Handler, from, url string, headers ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodGet, url, nil), httptest.NewRecorder()
	r.RemoteAddr = from + ":1000"
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Add(name, value)
	}
	h.ServeHTTP(w, r)
	return w
}

func TestForwardedHeaders(t *testing.T) {
	h := proxied(t, auth.Config{Hosts: []string{"pins.example"}, Insecure: true})
	const all = "For: 192.0.2.1|Proto: HTTPS|Host: pins.example|Prefix: /a/b/"
	for _, test := range []struct{ from, host, headers, want string }{
		{"10.0.0.1", "localhost", all, "192.0.2.1 https://pins.example/a/b"},
		{"10.0.1.1", "localhost", all, "10.0.1.1 http://localhost"},
		{"[::ffff:10.0.0.1]", "localhost", "For: 192.0.2.9, 192.0.2.1:77|For: 10.0.0.2", "192.0.2.1 http://localhost"},
		{"10.0.0.1", "localhost", "For: [2001:db8::1]:77", "2001:db8::1 http://localhost"},
		{"10.0.0.1", "localhost", "For: 192.0.2.9, unknown", "10.0.0.1 http://localhost"},
		{"10.0.0.1", "localhost", "Prefix: //other.example", `"invalid"}`},
		{"10.0.0.1", "localhost", "Prefix: /a/..", `"invalid"}`},
		{"10.0.0.1", "localhost", "Host: other.example", `"forbidden"}`},
		{"10.0.0.1", "other.example", "Host: localhost", `"forbidden"}`},
	} {
		headers := strings.Split("X-Forwarded-"+strings.ReplaceAll(test.headers, "|", "|X-Forwarded-"), "|")
		if got := askFrom(h, test.from, "http://"+test.host, headers...).Body.String(); !strings.HasSuffix(strings.TrimSpace(got), test.want) {
			t.Errorf("%+v: %s", test, got)
		}
	}
}

func TestWrongPasswordsThrottleOnlyTheirClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := proxied(t, auth.Config{Users: map[string]string{"ann": "right"}})
		login := func(client, password string) int {
			return askFrom(h, "10.0.0.1", "/", "X-Forwarded-For: "+client, "Authorization: Bearer ann:"+password).Code
		}
		for range 12 {
			login("192.0.2.1", rand.Text())
		}
		delayed := make(chan int)
		go func() { delayed <- login("192.0.2.1", rand.Text()) }()
		synctest.Wait()
		if same, other := login("192.0.2.1", "right"), login("192.0.2.2", "right"); same != 429 || other != 200 {
			t.Errorf("the same client gets %d, another %d", same, other)
		}
		<-delayed
	})
}

func TestAddressLimitAppliesToTheClientsOfAProxy(t *testing.T) {
	f := open(t, func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}, func(_ *API, s *Shared) {
		s.Limits = Limits{Connections: 8, PerAddress: 1}
		s.Auth.Set(auth.Config{Insecure: true, Proxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}})
	})
	for i, want := range []int{200, 200, 429} {
		c := dial(t, f, "")
		send(t, c, fmt.Sprintf("GET / HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 192.0.2.%d\r\n\r\n", i%2))
		if got := receive(t, c).StatusCode; got != want {
			t.Errorf("request %d: status %d, want %d", i, got, want)
		}
	}
}

func TestEventSourceIsToldToReconnect(t *testing.T) {
	var refusal *api.Error
	h := open(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "events") }, func(a *API, s *Shared) {
		a.Endless, s.Unavailable = func(*http.Request) bool { return true }, func() *api.Error { return refusal }
	}).server.Handler
	for code, want := range map[api.Code]int{api.CodeUnavailable: 200, api.CodeNoLeader: 200, api.CodeRateLimited: 200, api.CodeGone: 410} {
		refusal = api.Errorf(code, "refused")
		got := askFrom(h, "127.0.0.1", "http://localhost/events", "Accept: "+mediaEvents, "Last-Event-ID: 7")
		retries := got.Header().Get("Content-Type") == mediaEvents && strings.HasPrefix(got.Body.String(), "retry: 1000\nid: 7\nevent: error\ndata: {")
		if got.Code != want || retries != (want == 200) {
			t.Errorf("%s: %d %s", code, got.Code, got.Body)
		}
		if other := askFrom(h, "127.0.0.1", "http://localhost/events"); other.Code != code.HTTPStatus() {
			t.Errorf("%s: another client gets %d", code, other.Code)
		}
	}
}

// Without trusted proxies, a client's headers change only its own response, which a cache must not give to others.
func TestForwardedHeadersWithoutTrustedProxies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := open(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, api.CallerOf(r.Context()).From) },
			func(a *API, s *Shared) {
				a.Listen = nil
				s.Auth.Set(auth.Config{Users: map[string]string{"ann": "right"}})
			}).server.Handler
		guess := func() int {
			return askFrom(h, "10.0.0.1", "/", "X-Forwarded-For: 10.0.0.2", "Authorization: Bearer ann:"+rand.Text()).Code
		}
		for range 12 {
			guess()
		}
		delayed := make(chan int)
		go func() { delayed <- guess() }()
		synctest.Wait()
		headers := []string{"Authorization: Bearer ann:right", "X-Forwarded-For: 10.0.0.3", "X-Forwarded-Host: a.example", "X-Forwarded-Proto: https"}
		if got := askFrom(h, "10.0.0.1", "/", headers...); got.Code != 429 {
			t.Errorf("the client that guessed gets %d", got.Code)
		}
		got := askFrom(h, "10.0.0.2", "/", headers...)
		if vary := strings.Join(got.Header().Values("Vary"), ","); got.Body.String() != "10.0.0.2" || vary != "X-Forwarded-Host,X-Forwarded-Proto" {
			t.Errorf("the client that it named gets %q, Vary %q", got.Body, vary)
		}
		<-delayed
	})
}

func TestNginxIsRecognizedWithoutItsHeaders(t *testing.T) {
	c := dial(t, open(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("Nginx", fmt.Sprint(forwarded.Nginx(r)))
	}, func(*API, *Shared) {}), "")
	for _, test := range []struct{ rest, want string }{
		{"Host: localhost|Transfer-Encoding: chunked|User-Agent: kubo||0||", "true"},
		{"Host: localhost|User-Agent: kubo|Transfer-Encoding: chunked||0||", "false"},
		{"Host: localhost|Content-Length: 1|accept: */*|user-agent: curl||x", "true"},
		{"Content-Length: 1|Host: localhost|User-Agent: Java||x", "false"},
		{"Host: localhost|Content-Length: 13||User-Agent: x", "false"},
	} {
		send(t, c, strings.ReplaceAll("POST / HTTP/1.1|"+test.rest, "|", "\r\n"))
		if got := receive(t, c).Header.Get("Nginx"); got != test.want {
			t.Errorf("%s: %s", test.rest, got)
		}
	}
}
