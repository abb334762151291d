package httpserver

import (
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// withPages returns a listener's handler with pages that log in, log out and show their caller.
func withPages(authenticator *auth.Authenticator) http.Handler {
	pages := &Pages{Path: "/ui", New: func(rest http.Handler, sessions *Sessions) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/ui/login":
				if err := sessions.Login(w, r, r.FormValue("user"), r.FormValue("secret")); err != nil {
					DenyREST(w, err)
				}
			case "/ui/logout":
				sessions.Logout(w, r)
			case "/ui/unadmitted":
				rest.ServeHTTP(w, r)
			default:
				sessions.Admit(w, r, rest, DenyREST)
			}
		})
	}}
	return protect(authenticator, API{Deny: DenyREST, Tokens: true, Pages: pages, AllowedOrigins: []string{"https://console.example"}}, showCaller)
}

func pageRequest(path string, cookies ...*http.Cookie) *http.Request {
	r := httptest.NewRequest("GET", "http://localhost"+path, nil)
	for _, cookie := range cookies {
		r.AddCookie(cookie)
	}
	return r
}

func logIn(t *testing.T, h http.Handler, user, secret string) *http.Cookie {
	t.Helper()
	w := serveOne(h, pageRequest("/ui/login?user="+user+"&secret="+secret))
	cookies := w.Result().Cookies()
	if len(cookies) != 1 {
		t.Fatalf("the login set %d cookies: %s", len(cookies), w.Body)
	}
	return cookies[0]
}

func expectPage(t *testing.T, h http.Handler, r *http.Request, status int, body string) {
	t.Helper()
	if w := serveOne(h, r); w.Code != status || !strings.Contains(w.Body.String(), body) {
		t.Errorf("%s: %d %s; want %d with %q", r.URL.Path, w.Code, w.Body, status, body)
	}
}

func TestSessionOfUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authenticator, _ := withReplica(withAnn)
		h := withPages(authenticator)
		expectPage(t, h, pageRequest("/ui/"), 401, "")
		cookie := logIn(t, h, "ann", "right")
		if !cookie.HttpOnly || cookie.SameSite != http.SameSiteStrictMode || cookie.Path != "/ui" || cookie.Secure {
			t.Errorf("the cookie is %v", cookie)
		}
		if plain, _ := base64.RawURLEncoding.DecodeString(cookie.Value); strings.Contains(string(plain), "right") {
			t.Error("the cookie contains the password")
		}
		expectPage(t, h, pageRequest("/ui/", cookie), 200, "user:ann default admin")
		expectPage(t, h, pageRequest("/ui/unadmitted", cookie), 200, "token:- default ")

		// The session is no credential of the API.
		for _, path := range []string{"/pins", "/uix", "/token"} {
			expectPage(t, h, pageRequest(path, cookie), 401, "")
		}
		expectPage(t, h, bearerRequest("GET", "/pins", cookie.Value), 401, "")

		otherPeer, _ := withReplica(withAnn)
		expectPage(t, withPages(otherPeer), pageRequest("/ui/", cookie), 200, "user:ann")
		otherPeer.Set(auth.Config{Users: map[string]string{"ann": "changed"}, TokenKey: withAnn.TokenKey})
		expectPage(t, withPages(otherPeer), pageRequest("/ui/", cookie), 401, "password has changed")

		for _, value := range []string{"", "x", cookie.Value[1:], cookie.Value[:30], strings.ToUpper(cookie.Value)} {
			expectPage(t, h, pageRequest("/ui/", &http.Cookie{Name: cookie.Name, Value: value}), 401, "session has ended")
		}
		second := logIn(t, h, "ann", "right")
		expectPage(t, h, pageRequest("/ui/", second, cookie), 403, "several session cookies")
		serveOne(h, pageRequest("/ui/logout", second))
		expectPage(t, h, pageRequest("/ui/", second), 401, "session has ended")

		time.Sleep(12*time.Hour - time.Second)
		expectPage(t, h, pageRequest("/ui/", cookie), 200, "user:ann")
		time.Sleep(time.Second)
		expectPage(t, h, pageRequest("/ui/", cookie), 401, "session has ended")
	})
}

// On a listener without users, a session that has ended must not become full access.
func TestSessionOfToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authenticator, d := withReplica(auth.Config{TokenKey: []byte("key")})
		h := withPages(authenticator)
		expectPage(t, h, pageRequest("/ui/"), 200, " default admin")
		id, secret := d.issue(nil)
		_, brief := d.issue(func(token *api.StoredToken) { token.ExpiresAt = time.Now().Add(time.Minute) })
		for _, query := range []string{"secret=" + secret[:30], "secret=", "user=ann&secret=any"} {
			expectPage(t, h, pageRequest("/ui/login?"+query), 401, "not a complete API token")
		}
		revoked, expired := logIn(t, h, "", secret), logIn(t, h, "", brief)
		if plain, _ := base64.RawURLEncoding.DecodeString(revoked.Value); strings.Contains(string(plain), id) {
			t.Error("the cookie shows the token")
		}
		expectPage(t, h, pageRequest("/ui/", revoked), 200, "token:"+id+" acme read")

		d.with(func() { d.staleness = time.Minute })
		expectPage(t, h, pageRequest("/ui/", revoked), 503, "no contact with a leader")
		d.with(func() { d.staleness, d.rate = 0, 1 })
		limited := false
		for range 20 {
			limited = limited || serveOne(h, pageRequest("/ui/", revoked)).Code == http.StatusTooManyRequests
		}
		if !limited {
			t.Error("the namespace's rate limit does not apply to pages")
		}

		d.with(func() { delete(d.tokens, id) })
		time.Sleep(time.Minute)
		expectPage(t, h, pageRequest("/ui/", revoked), 401, "revoked")
		expectPage(t, h, pageRequest("/ui/", expired), 401, "expired")
	})
}

func TestLoginIsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authenticator, _ := withReplica(withAnn)
		h, began := withPages(authenticator), time.Now()
		for range 13 {
			expectPage(t, h, pageRequest("/ui/login?user=ann&secret="+rand.Text()), 401, "")
		}
		if took := time.Since(began); took < time.Second {
			t.Errorf("13 wrong passwords took %s", took)
		}
	})
}

func TestPagesKeepHostAndOriginChecks(t *testing.T) {
	authenticator, d := withReplica(auth.Config{TokenKey: []byte("key")})
	h := withPages(authenticator)
	r := pageRequest("/ui/")
	r.Host = "rebound.example"
	expectPage(t, h, r, 403, "http.allowed_hosts")
	r = pageRequest("/ui/")
	r.Header.Set("Origin", "http://localhost:8080")
	expectPage(t, h, r, 403, "cross-origin")
	r.Header.Set("Origin", "https://console.example")
	if got := serveOne(h, r).Header().Get("Access-Control-Allow-Origin"); got != "" {
		t.Errorf("the pages allow %s to read them", got)
	}

	_, secret := d.issue(nil)
	direct, proxied := pageRequest("/ui/login?secret="+secret), pageRequest("/ui/login?secret="+secret)
	direct.TLS = &tls.ConnectionState{}
	proxied.Header.Set("Origin", "https://localhost")
	for _, r := range []*http.Request{direct, proxied} {
		if cookies := serveOne(h, r).Result().Cookies(); len(cookies) != 1 || !cookies[0].Secure {
			t.Errorf("the cookies over HTTPS are %v", cookies)
		}
	}
}
