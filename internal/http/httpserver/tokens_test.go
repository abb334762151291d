package httpserver

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// A token works on every peer until it expires or the password changes, and cannot be used to get another.
func TestTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := []byte("the cluster's secret, which all peers know")
		access := func(password string) auth.Config {
			return auth.Config{Users: map[string]string{"ann.b": password, "bob": "other"}, TokenKey: key}
		}
		a := API{Name: "test", Deny: DenyREST, Tokens: true}
		peer := func(access auth.Config) func(method, path, authorization string) (int, string) {
			h := protect(auth.New(access, slog.New(slog.DiscardHandler)), a, http.HandlerFunc(hello))
			return func(method, path, authorization string) (int, string) {
				r := httptest.NewRequest(method, path, nil)
				if user, password, ok := strings.Cut(authorization, ":"); ok {
					r.SetBasicAuth(user, password)
				} else if authorization != "" {
					r.Header.Set("Authorization", "Bearer "+authorization)
				}
				w := httptest.NewRecorder()
				h.ServeHTTP(w, r)
				return w.Code, w.Body.String()
			}
		}
		first, second := peer(access("right")), peer(access("right"))
		code, body := first(http.MethodPost, "/token", "ann.b:right")
		var given struct{ Token string }
		if err := json.Unmarshal([]byte(body), &given); err != nil || code != http.StatusOK {
			t.Fatalf("%d %s", code, body)
		}
		foreign := access("right")
		foreign.TokenKey = []byte("another cluster's")
		half := given.Token[:len(given.Token)-1]
		for _, test := range []struct {
			what         string
			ask          func(method, path, authorization string) (int, string)
			method, path string
			token        string
			want         int
		}{
			{"where it was given", first, http.MethodGet, "/", given.Token, 200},
			{"another peer", second, http.MethodDelete, "/", given.Token, 200},
			{"for the next", first, http.MethodPost, "/token", given.Token, 401},
			{"cut off", first, http.MethodGet, "/", half, 401},
			{"for another user", first, http.MethodGet, "/", "Ym9i" + given.Token[strings.Index(given.Token, "."):], 401},
			{"after a change of the password", peer(access("new")), http.MethodGet, "/", given.Token, 401},
			{"another cluster", peer(foreign), http.MethodGet, "/", given.Token, 401},
			{"no key", peer(auth.Config{Users: access("right").Users}), http.MethodGet, "/", given.Token, 401},
			{"nobody", first, http.MethodPost, "/token", "", 401},
			{"no users", peer(auth.Config{TokenKey: key, Hosts: []string{"example.com"}}), http.MethodPost, "/token", "", 401},
		} {
			if code, body := test.ask(test.method, test.path, test.token); code != test.want {
				t.Errorf("%s: %d %s", test.what, code, body)
			}
		}
		time.Sleep(tokenTTL + time.Second)
		if code, _ := second(http.MethodGet, "/", given.Token); code != http.StatusUnauthorized {
			t.Errorf("a day later: %d", code)
		}
	})
}

// Guessing passwords through POST /token is throttled even for a client with a certificate.
func TestTokenRequestsAreThrottled(t *testing.T) {
	ours := newAuthority(t, "ours")
	known := &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{ours.cert, ours.cert}}}
	clients := ours.load(t)
	synctest.Test(t, func(t *testing.T) {
		h := protect(auth.New(auth.Config{Clients: clients, Users: map[string]string{"ann": "right"}, TokenKey: []byte("key")}, slog.New(slog.DiscardHandler)), API{Name: "test", Deny: DenyREST, Tokens: true}, http.HandlerFunc(hello))
		ask := func(method string) int {
			r := httptest.NewRequest(method, "/token", nil)
			if r.TLS = known; method == http.MethodPost {
				r.SetBasicAuth("ann", rand.Text())
			}
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			return w.Code
		}
		if code := ask(http.MethodGet); code != http.StatusOK {
			t.Errorf("with a certificate: %d", code)
		}
		begun := time.Now()
		for range freeAttempts + 3 {
			if code := ask(http.MethodPost); code != http.StatusUnauthorized {
				t.Errorf("with a wrong password: %d", code)
			}
		}
		if time.Since(begun) < 3*initialDelay {
			t.Errorf("%d guesses took %s", freeAttempts+3, time.Since(begun))
		}
	})
}
