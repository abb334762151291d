package httpserver

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// replica is an auth.Directory. Tokens in behind appear with the next catch-up.
type replica struct {
	mu             sync.Mutex
	tokens, behind map[string]api.StoredToken
	rate           uint32
	suspension     api.Suspension
	staleness      time.Duration
	catchUps       int
	catchUpErr     error
}

func (d *replica) with(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
}

func (d *replica) APIToken(id string) (token api.StoredToken, found bool, err error) {
	d.with(func() { token, found = d.tokens[id] })
	return token, found, nil
}

func (d *replica) Namespace(name string) (api.Namespace, bool) {
	return api.Namespace{Name: name, Quota: api.Quota{MaxRate: d.rate}, Suspension: d.suspension}, name == "acme" || name == "other"
}

func (d *replica) CatchUp(context.Context) (err error) {
	d.with(func() {
		d.catchUps++
		for id, token := range d.behind {
			d.tokens[id] = token
		}
		err = d.catchUpErr
	})
	return err
}

func (d *replica) Staleness() (age time.Duration) {
	d.with(func() { age = d.staleness })
	return age
}

// issue stores a token with the scope read in the namespace acme, after applying change to it.
func (d *replica) issue(change func(*api.StoredToken)) (id, secret string) {
	id, secret, hash := auth.NewToken()
	token := api.StoredToken{Token: api.Token{ID: id, Namespace: "acme", Scopes: api.NewScopes(api.ScopeRead)}, Hash: hash}
	if change != nil {
		change(&token)
	}
	d.with(func() { d.tokens[id] = token })
	return id, secret
}

func withReplica(config auth.Config) (*auth.Authenticator, *replica) {
	d := &replica{tokens: map[string]api.StoredToken{}}
	authenticator := auth.New(config, slog.New(slog.DiscardHandler))
	authenticator.SetDirectory(d)
	return authenticator, d
}

var withAnn = auth.Config{Users: map[string]string{"ann": "right"}, TokenKey: []byte("key")}

// showCaller responds with the caller's principal, namespace and scopes.
var showCaller = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
	caller := api.CallerOf(r.Context())
	_, _ = io.WriteString(w, caller.Principal()+" "+caller.In()+" "+caller.Scopes.String())
})

func bearerRequest(method, path, secret string) *http.Request {
	r := httptest.NewRequest(method, "http://localhost"+path, nil)
	r.Header.Set("Authorization", "Bearer "+secret)
	return r
}

func serveOne(h http.Handler, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// A request that presents a token gets that token's rights or 401, however else it could get in.
func TestTokenIsNeverWidened(t *testing.T) {
	ca := newAuthority(t, "ours")
	certified := &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{ca.cert}}}
	for name, config := range map[string]auth.Config{"open": {}, "users": withAnn, "certificate": {Clients: ca.load(t)}} {
		authenticator, d := withReplica(config)
		h := protect(authenticator, API{Deny: DenyREST, Tokens: true}, showCaller)
		id, secret := d.issue(func(token *api.StoredToken) { token.Scopes |= api.NewScopes(api.ScopeAdmin) }) // not valid in acme
		_, expired := d.issue(func(token *api.StoredToken) { token.ExpiresAt = time.Now() })
		_, upload := d.issue(func(token *api.StoredToken) { token.Upload = &api.UploadGrant{} })
		_, unknown, _ := auth.NewToken()
		try := func(method, path string, headers ...string) *httptest.ResponseRecorder {
			r := httptest.NewRequest(method, "http://localhost"+path, nil)
			r.Header["Authorization"], r.TLS = headers, certified
			return serveOne(h, r)
		}
		if name != "users" {
			if got := try("GET", "/").Body.String(); !strings.HasSuffix(got, "default admin") {
				t.Errorf("%s, without a token: %s", name, got)
			}
		}
		for _, header := range []string{"Bearer " + secret, "bearer  " + secret, basicHeader("", secret), basicHeader("ann", secret), basicHeader("ann", secret+" \n")} {
			if got := try("GET", "/", header).Body.String(); got != "token:"+id+" acme read" {
				t.Errorf("%s, %s: %s", name, header, got)
			}
			if got := try("POST", "/token", header); got.Code != http.StatusUnauthorized {
				t.Errorf("%s: POST /token with %s: %s", name, header, got.Body)
			}
		}
		for _, headers := range [][]string{
			{"Bearer " + expired}, {"Bearer " + upload}, {"Bearer " + unknown}, {"Bearer hf_" + id + "_" + strings.Repeat("0", 48)},
			{"Bearer " + secret[:30]}, {"Bearer " + strings.ToUpper(secret)}, {`Bearer "` + secret + `"`}, {secret}, {"Token " + secret},
			{basicHeader(secret, "")}, {basicHeader("ann", secret+"\nx")}, {"Bearer x", "Bearer " + secret},
		} {
			if got := try("GET", "/", headers...); got.Code != http.StatusUnauthorized {
				t.Errorf("%s, %q: %d %s", name, headers, got.Code, got.Body)
			}
		}
	}
}

func basicHeader(user, password string) string {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth(user, password)
	return r.Header.Get("Authorization")
}

func TestPasswordMayLookLikeToken(t *testing.T) {
	authenticator, _ := withReplica(auth.Config{Users: map[string]string{"ann": "hf_password"}})
	got := serveOne(protect(authenticator, API{Deny: DenyREST}, showCaller), bearerRequest("GET", "/", "hf_password"))
	if got.Body.String() != "user:ann default admin" {
		t.Error(got.Body)
	}
}

func TestBadTokensLockNobodyOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authenticator, d := withReplica(withAnn)
		h := protect(authenticator, API{Deny: DenyREST}, showCaller)
		_, secret := d.issue(nil)
		status := func(secret string) int { return serveOne(h, bearerRequest("GET", "/", secret)).Code }
		for range 3 * freeAttempts {
			_, unknown, _ := auth.NewToken()
			if a, b := status(unknown), status(unknown[:20]); a != http.StatusUnauthorized || b != a {
				t.Fatal(a, b)
			}
		}
		if got := status("right"); got != http.StatusOK {
			t.Errorf("a password after bad tokens: %d", got)
		}
		for range freeAttempts + 1 {
			go status(rand.Text())
			synctest.Wait()
		}
		if password, token := status(rand.Text()), status(secret); password != http.StatusTooManyRequests || token != http.StatusOK {
			t.Errorf("from a throttled address, a password gets %d and a token %d", password, token)
		}
		time.Sleep(time.Minute) // the delayed response
	})
}

func TestTokensAndTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authenticator, d := withReplica(withAnn)
		h := protect(authenticator, API{Deny: DenyREST}, showCaller)
		expect := func(what, secret string, want int) {
			t.Helper()
			if got := serveOne(h, bearerRequest("GET", "/", secret)); got.Code != want {
				t.Errorf("%s: %d %s", what, got.Code, got.Body)
			}
		}
		_, secret := d.issue(nil)
		d.tokens, d.behind = map[string]api.StoredToken{}, d.tokens
		expect("a token created through another peer", secret, http.StatusOK)
		expect("the same again", secret, http.StatusOK)

		_, unknown, _ := auth.NewToken()
		var all sync.WaitGroup
		for range 100 {
			all.Go(func() { expect("an unknown token", unknown, http.StatusUnauthorized) })
		}
		all.Wait()
		if d.catchUps != 2 {
			t.Errorf("%d catch-ups, want one for the new token and one for all unknown ones", d.catchUps)
		}
		begun := time.Now()
		for range 10 {
			expect("an unknown token", unknown, http.StatusUnauthorized)
		}
		if took := time.Since(begun); took != time.Second {
			t.Errorf("ten catch-ups in %s", took)
		}

		d.catchUpErr = errors.New("no leader")
		expect("an unknown token without a leader", unknown, http.StatusServiceUnavailable)
		d.staleness = 9 * time.Second
		expect("a known token during an election", secret, http.StatusOK)
		d.staleness = 11 * time.Second
		expect("a known token on a peer that is cut off", secret, http.StatusServiceUnavailable)
		expect("a password on that peer", "right", http.StatusOK)

		h = protect(auth.New(auth.Config{}, slog.New(slog.DiscardHandler)), API{Deny: DenyREST}, showCaller)
		expect("a token on a starting peer", secret, http.StatusServiceUnavailable)
	})
}

func TestRunningRequestEndsWithItsToken(t *testing.T) {
	for name, test := range map[string]struct {
		change func(d *replica, id string)
		status int
	}{
		"revoked": {func(d *replica, id string) { delete(d.tokens, id) }, http.StatusUnauthorized},
		"expired": {func(d *replica, id string) {
			token := d.tokens[id]
			token.ExpiresAt = time.Now()
			d.tokens[id] = token
		}, http.StatusUnauthorized},
		"cut off": {func(d *replica, _ string) { d.staleness = time.Minute }, http.StatusServiceUnavailable},
	} {
		synctest.Test(t, func(t *testing.T) {
			authenticator, d := withReplica(withAnn)
			id, secret := d.issue(nil)
			h := protect(authenticator, API{Deny: DenyREST}, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
			const valid = time.Hour + time.Second/2
			time.AfterFunc(valid, func() { d.with(func() { test.change(d, id) }) })
			begun := time.Now()
			got := serveOne(h, bearerRequest("GET", "/", secret))
			if late := time.Since(begun) - valid; got.Code != test.status || late < 0 || late > time.Second {
				t.Errorf("%s: %d after %s", name, got.Code, late)
			}
		})
	}
}

// A response that has begun is broken off, also if its handler is blocked on the client.
func TestRevocationBreaksStreams(t *testing.T) {
	for name, wait := range map[string]func(*http.Request){
		"handler sees the context": func(r *http.Request) { <-r.Context().Done() },
		"handler reads the body":   func(r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			authenticator, d := withReplica(auth.Config{})
			id, secret := d.issue(nil)
			server := open(t, func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.WriteString(w, "first\n")
				_ = http.NewResponseController(w).Flush()
				wait(r)
			}, func(_ *API, s *Shared) { s.Auth, s.Timeouts.Drain = authenticator, time.Millisecond })
			c := dial(t, server, "")
			length := map[bool]string{true: "9", false: "0"}[strings.Contains(name, "body")]
			send(t, c, "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: "+length+"\r\nAuthorization: Bearer "+secret+"\r\n\r\n")
			response := receive(t, c)
			defer response.Body.Close()
			d.with(func() { delete(d.tokens, id) })
			if body, err := io.ReadAll(response.Body); string(body) != "first\n" || !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("%q, %v", body, err)
			}
		})
	}
}

func TestWithdrawnAccessEndsRequests(t *testing.T) {
	users := func(users map[string]string) auth.Config {
		return auth.Config{Users: users, TokenKey: withAnn.TokenKey}
	}
	rotated, changed := auth.Config{Users: withAnn.Users, TokenKey: []byte("new")}, users(map[string]string{"ann": "new"})
	hash, err := bcrypt.GenerateFromPassword([]byte("right"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		before, after auth.Config
		accessToken   bool
		path          string
		endsAfter     time.Duration // 0: it is not ended
	}{
		"user removed":           {withAnn, users(map[string]string{"bob": "right"}), false, "/endless", recheckInterval},
		"password changed":       {withAnn, changed, false, "/endless", recheckInterval},
		"user added":             {withAnn, users(map[string]string{"ann": "right", "bob": "new"}), false, "/endless", 0},
		"upload":                 {withAnn, changed, false, "/upload", recheckInterval},
		"the change itself":      {withAnn, changed, false, "/config", changeTime},
		"same password, hashed":  {withAnn, users(map[string]string{"ann": string(hash)}), false, "/upload", 0},
		"first password":         {auth.Config{}, changed, false, "/upload", recheckInterval},
		"rotation, password":     {withAnn, rotated, false, "/endless", 0},
		"rotation, access token": {withAnn, rotated, true, "/endless", recheckInterval},
		"reload, access token":   {withAnn, withAnn, true, "/endless", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			authenticator, _ := withReplica(test.before)
			a := API{Deny: DenyREST, Endless: func(r *http.Request) bool { return r.URL.Path == "/endless" },
				ChangesAccess: func(r *http.Request) bool { return r.URL.Path == "/config" }}
			r := bearerRequest("GET", test.path, "ann:right")
			if test.accessToken {
				_, token, _ := authenticator.Policy().IssueToken(r)
				r = bearerRequest("GET", test.path, token.Token)
			}
			start, ended := time.Now(), time.Duration(0)
			got := serveOne(protect(authenticator, a, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				authenticator.Set(test.after)
				select {
				case <-r.Context().Done():
					ended = time.Since(start)
				case <-time.After(time.Minute):
				}
			})), r)
			if ended != test.endsAfter || (got.Code == http.StatusUnauthorized) != (ended > 0) {
				t.Errorf("%s: status %d, ended after %s, want %s", name, got.Code, ended, test.endsAfter)
			}
		})
	}
}

func TestEndedSessionEndsRequests(t *testing.T) {
	for name, end := range map[string]func(*auth.Authenticator, string){
		"nothing": func(*auth.Authenticator, string) {},
		"rotation": func(a *auth.Authenticator, _ string) {
			a.Set(auth.Config{Users: withAnn.Users, TokenKey: []byte("new")})
		},
		"logout": func(a *auth.Authenticator, session string) { a.Policy().Logout(t.Context(), session) },
	} {
		synctest.Test(t, func(t *testing.T) {
			authenticator, _ := withReplica(withAnn)
			r, w := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
			_, session, _ := authenticator.Policy().Login(r, "ann", "right")
			r.AddCookie(&http.Cookie{Name: authenticator.Policy().SessionCookie(), Value: session})
			(&Sessions{&guard{auth: authenticator}}).Admit(w, r, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				end(authenticator, session)
				select {
				case <-r.Context().Done():
				case <-time.After(2 * recheckInterval):
				}
			}), DenyREST)
			if (w.Code == http.StatusOK) != (name == "nothing") {
				t.Errorf("after %s: status %d", name, w.Code)
			}
		})
	}
}

func TestOutdatedPasswordsAreUnavailable(t *testing.T) {
	authenticator, d := withReplica(withAnn)
	_, access, _ := authenticator.Policy().IssueToken(bearerRequest("POST", "/token", "right"))
	_, token := d.issue(nil)
	h := protect(authenticator, API{Deny: DenyREST}, showCaller)
	for outdated, want := range map[bool]int{true: http.StatusServiceUnavailable, false: http.StatusOK} {
		authenticator.SetOutdated(func(bool) bool { return outdated })
		for secret, want := range map[string]int{"right": want, access.Token: want, token: http.StatusOK} {
			if got := serveOne(h, bearerRequest("GET", "/", secret)).Code; got != want {
				t.Errorf("outdated is %t: %s gets %d, want %d", outdated, secret, got, want)
			}
		}
	}
}

func TestRequestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authenticator, d := withReplica(withAnn)
		d.rate = 4
		rest := protect(authenticator, API{Deny: DenyREST}, showCaller)
		pinning := protect(authenticator, API{Deny: DenyPinning}, showCaller)
		_, first := d.issue(nil)
		_, second := d.issue(nil)
		_, other := d.issue(func(token *api.StoredToken) { token.Namespace = "other" })
		admitted := func(h http.Handler, secret string) (n int) {
			for range 10 {
				if serveOne(h, bearerRequest("GET", "/?namespace=acme", secret)).Code == http.StatusOK {
					n++
				}
			}
			return n
		}
		if a, b, c, admin := admitted(rest, first), admitted(pinning, second), admitted(rest, other), admitted(rest, "right"); a != 4 || b != 0 || c != 4 || admin != 10 {
			t.Errorf("admitted %d, then %d of the same namespace, %d of another and %d of an administrator", a, b, c, admin)
		}
		got := serveOne(pinning, bearerRequest("GET", "/", first))
		if got.Code != http.StatusTooManyRequests || got.Header().Get("Retry-After") != "1" ||
			!strings.Contains(got.Body.String(), `"details":"namespace acme is over its limit of 4 requests per second; try again in 250ms`) {
			t.Errorf("%d %v %s", got.Code, got.Header(), got.Body)
		}
		time.Sleep(time.Second / 2)
		if n := admitted(rest, first); n != 2 {
			t.Errorf("%d requests after half a second", n)
		}
		time.Sleep(time.Hour)
		if n := admitted(rest, first); n != 4 {
			t.Errorf("%d requests after an hour", n)
		}
	})
}

func TestScopeOfAnAPI(t *testing.T) {
	authenticator, d := withReplica(withAnn)
	h := protect(authenticator, API{Deny: DenyREST, Scope: api.ScopeRead}, showCaller)
	_, reader := d.issue(nil)
	_, adder := d.issue(func(token *api.StoredToken) { token.Scopes = api.NewScopes(api.ScopeAdd) })
	for secret, want := range map[string]int{reader: http.StatusOK, adder: http.StatusForbidden, "right": http.StatusOK} {
		if got := serveOne(h, bearerRequest("GET", "/ipfs/x", secret)); got.Code != want {
			t.Errorf("%d %s, want %d", got.Code, got.Body, want)
		}
	}
}

func TestSignedURLs(t *testing.T) {
	authenticator, _ := withReplica(withAnn)
	var caller api.Caller
	a := API{Deny: DenyREST, Signed: func(r *http.Request) bool { return api.IsUploadURL(r.URL.Path) }}
	h := protect(authenticator, a, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { caller = api.CallerOf(r.Context()) }))
	for method, want := range map[string]int{"OPTIONS": http.StatusNoContent, "POST": http.StatusOK} {
		r := bearerRequest(method, "/upload/secret", "right")
		r.Header.Set("Origin", "https://app.example")
		r.Header.Set("Access-Control-Request-Method", "POST")
		got := serveOne(h, r)
		if h := got.Header(); got.Code != want || h.Get("Access-Control-Allow-Origin") != "*" || h.Get("Access-Control-Allow-Credentials") != "" {
			t.Errorf("%s: %d %v", method, got.Code, h)
		}
	}
	if route.Permit(caller, route.AnyCredential) == nil || caller.From == "" {
		t.Errorf("the caller is %+v", caller)
	}
}

// logLines passes each line of a log to a channel.
type logLines chan string

func (l logLines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

func TestAccessLog(t *testing.T) {
	authenticator, d := withReplica(withAnn)
	id, secret := d.issue(nil)
	lines := make(logLines, 1)
	server := open(t, func(w http.ResponseWriter, r *http.Request) {
		route.Report(w, "/upload/{secret}")
		if _, err := route.Admit(r, api.ScopeRead, route.OneNamespace); err != nil {
			w.WriteHeader(err.Code.HTTPStatus())
		}
		_, _ = io.WriteString(w, "hello")
	}, func(_ *API, s *Shared) {
		s.Auth, s.AccessLog = authenticator, slog.New(slog.NewJSONHandler(lines, nil))
	})
	type entry struct {
		API, Principal, Namespace, From, Method, Route string
		Status, Bytes                                  int
	}
	for _, test := range []struct {
		query, header string
		want          entry
	}{
		{"", "Bearer " + secret, entry{Principal: "token:" + id, Namespace: "acme", Route: "/upload/{secret}", Status: 200}},
		{"?namespace=other", "Bearer right", entry{Principal: "user:ann", Namespace: "other", Route: "/upload/{secret}", Status: 200}},
		{"?namespace=gone", "Bearer right", entry{Principal: "user:ann", Namespace: "default", Route: "/upload/{secret}", Status: 404}},
		{"", basicHeader(secret, "x"), entry{Status: 401}},
	} {
		c := dial(t, server, "")
		send(t, c, "GET /upload/"+secret+test.query+" HTTP/1.1\r\nHost: localhost\r\nAuthorization: "+test.header+"\r\n\r\n")
		response := receive(t, c)
		_ = response.Body.Close()
		line := await(t, "a log line", lines)
		want := test.want
		want.API, want.From, want.Method, want.Bytes = "test", "127.0.0.1", "GET", int(response.ContentLength)
		var got entry
		if err := json.Unmarshal([]byte(line), &got); err != nil || got != want || strings.Contains(line, secret[20:]) || !strings.Contains(line, `"duration"`) {
			t.Errorf("got %s want %+v", line, want)
		}
	}
}

func TestEmbeddedRefusesAPITokens(t *testing.T) {
	handler := Embedded(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	_, secret, _ := auth.NewToken()
	for credential, want := range map[string]int{secret: http.StatusUnauthorized, "the program's own": http.StatusOK} {
		if got := serveOne(handler, bearerRequest("GET", "/", credential)).Code; got != want {
			t.Errorf("status %d, want %d", got, want)
		}
	}
}

func (*replica) NoteUse(api.Token) {}
