package httpserver

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// An allowed origin gets a preflight response without credentials, and CORS headers on every
// response, including errors.
func TestAllowedOrigins(t *testing.T) {
	const page = "https://console.example"
	a := API{Name: "test", Deny: DenyREST, AllowedOrigins: []string{page}}
	h := protect(auth.New(auth.Config{Users: map[string]string{"ann": "right"}}, slog.New(slog.DiscardHandler)), a, http.HandlerFunc(hello))
	ask := func(method, origin, password string, headers ...string) (int, http.Header) {
		r := httptest.NewRequest(method, "https://peer0.example:9094/pins/x", nil)
		r.Header.Set("Origin", origin)
		if password != "" {
			r.SetBasicAuth("ann", password)
		}
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w.Code, w.Header()
	}
	before := []string{"Access-Control-Request-Method", "DELETE", "Access-Control-Request-Headers", "authorization,x-request-id"}
	code, header := ask(http.MethodOptions, page, "", before...)
	if code != http.StatusNoContent || header.Get("Access-Control-Allow-Origin") != page || header.Get("Access-Control-Allow-Credentials") != "true" ||
		!strings.Contains(header.Get("Access-Control-Allow-Methods"), "DELETE") || header.Get("Access-Control-Allow-Headers") != "authorization,x-request-id" {
		t.Errorf("asked before: %d %v", code, header)
	}
	for _, test := range []struct {
		method, password string
		want             int
	}{{http.MethodDelete, "right", 200}, {http.MethodGet, "right", 200}, {http.MethodPost, "", 401}, {http.MethodOptions, "", 401}} {
		code, header := ask(test.method, page, test.password)
		if code != test.want || header.Get("Access-Control-Allow-Origin") != page || header.Get("Vary") != "Origin" ||
			!strings.Contains(header.Get("Access-Control-Expose-Headers"), "X-Request-Id") {
			t.Errorf("%s with %q: %d %v", test.method, test.password, code, header)
		}
	}
	for _, other := range []string{"https://evil.example", "http://console.example", "https://console.example:444", "https://sub.console.example", "null"} {
		if code, header := ask(http.MethodOptions, other, "", before...); code != http.StatusForbidden || header.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%s asked before: %d %v", other, code, header)
		}
		if code, header := ask(http.MethodPost, other, "right"); code != http.StatusForbidden || header.Get("Access-Control-Allow-Origin") != "" || header.Get("Vary") != "Origin" {
			t.Errorf("%s: %d %v", other, code, header)
		}
	}
}

// An anonymous API accepts any caller, Origin and Host.
func TestAnonymousAPI(t *testing.T) {
	a := API{Name: "test", Deny: DenyREST, Anonymous: true}
	h := protect(auth.New(auth.Config{Users: map[string]string{"ann": "right"}}, slog.New(slog.DiscardHandler)), a, http.HandlerFunc(hello))
	r := httptest.NewRequest(http.MethodGet, "http://docs.example/", nil)
	r.Header.Set("Origin", "https://elsewhere.example")
	w := httptest.NewRecorder()
	if h.ServeHTTP(w, r); w.Code != http.StatusOK {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// On a TLS connection, the same origin must be https. Behind a TLS-terminating proxy either scheme
// is accepted.
func TestSameOriginScheme(t *testing.T) {
	h := protect(auth.New(auth.Config{}, slog.New(slog.DiscardHandler)), API{Name: "test", Deny: DenyREST}, http.HandlerFunc(hello))
	for _, test := range []struct {
		at, origin string
		want       int
	}{
		{"https://127.0.0.1/", "https://127.0.0.1", 200},
		{"https://127.0.0.1/", "http://127.0.0.1", 403},
		{"http://127.0.0.1/", "https://127.0.0.1", 200},
		{"http://127.0.0.1/", "http://127.0.0.1", 200},
	} {
		r := httptest.NewRequest(http.MethodPost, test.at, nil)
		r.Header.Set("Origin", test.origin)
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, r); w.Code != test.want {
			t.Errorf("%s from %s: %d %s", test.at, test.origin, w.Code, w.Body)
		}
	}
}
