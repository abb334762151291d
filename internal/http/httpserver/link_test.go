package httpserver

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// issueLink stores a download link that is valid for an hour, and the token that created it.
func (d *replica) issueLink() (id, secret, parent string) {
	parent, _ = d.issue(nil)
	id, secret = d.issue(nil)
	token := d.tokens[id]
	token.Hash, token.ExpiresAt = auth.LinkHash(secret), time.Now().Add(time.Hour)
	token.Upload = &api.UploadGrant{Query: "file/ipfs/bafkqaaa", Parent: parent}
	d.tokens[id] = token
	return id, secret, parent
}

func TestLinkIsOnlyALink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authenticator, d := withReplica(withAnn)
		h := protect(authenticator, API{Deny: DenyREST, Links: true}, showCaller)
		id, secret, _ := d.issueLink()
		d.behind = map[string]api.StoredToken{id: d.tokens[id]} // created through another peer
		delete(d.tokens, id)
		link := bearerRequest("GET", "/download/f?key="+secret, "right")
		if got := serveOne(h, link).Body.String(); got != "token:"+id+" acme read" {
			t.Errorf("an administrator uses a link as %s", got)
		}
		if _, hash, _ := auth.ParseToken(secret); hash == auth.LinkHash(secret) {
			t.Error("an earlier release would take the link for an upload URL")
		}
		_, token := d.issue(nil)
		for path, want := range map[string]int{
			"/download/f": 403, "/download/f?key=" + token: 403, "/download/f?key=" + secret[:20] + token[20:]: 403,
			"/pins?key=" + secret: 401, "/download%2Ff?key=" + secret: 401,
		} {
			if w := serveOne(h, bearerRequest("GET", path, secret)); w.Code != want {
				t.Errorf("%s: %d %s, want %d", path, w.Code, w.Body, want)
			}
		}
		d.rate = 5
		for range d.rate {
			serveOne(h, bearerRequest("GET", "/pins", token))
		}
		if w := serveOne(h, link); w.Code != http.StatusTooManyRequests {
			t.Errorf("above the namespace's rate: %d", w.Code)
		}
	})
}

func TestLinkOfSuspendedNamespace(t *testing.T) {
	authenticator, d := withReplica(withAnn)
	h := protect(authenticator, API{Deny: DenyREST, Links: true}, showCaller)
	_, secret, _ := d.issueLink()
	d.suspension.Reason = "unpaid"
	w := serveOne(h, bearerRequest("GET", "/download/f?key="+secret, ""))
	if text := w.Body.String(); w.Code != http.StatusForbidden || !strings.Contains(text, "suspended") || strings.Contains(text, "unpaid") {
		t.Errorf("%d %s", w.Code, text)
	}
}

func TestRunningDownloadEndsWithItsLink(t *testing.T) {
	for name, c := range map[string]struct {
		end    func(d *replica, id, parent string)
		after  time.Duration
		status int
	}{
		"expired":         {func(*replica, string, string) {}, time.Hour, 403},
		"revoked":         {func(d *replica, id, _ string) { delete(d.tokens, id) }, time.Minute, 403},
		"creator revoked": {func(d *replica, _, parent string) { delete(d.tokens, parent) }, time.Minute, 403},
		"no leader":       {func(d *replica, _, _ string) { d.staleness = time.Minute }, time.Minute, 503},
	} {
		synctest.Test(t, func(t *testing.T) {
			authenticator, d := withReplica(withAnn)
			h := protect(authenticator, API{Deny: DenyREST, Links: true},
				http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
			id, secret, parent := d.issueLink()
			time.AfterFunc(time.Minute-time.Millisecond, func() { d.with(func() { c.end(d, id, parent) }) })
			began := time.Now()
			for _, request := range []string{"running", "new"} {
				if w := serveOne(h, bearerRequest("GET", "/download/f?key="+secret, "")); w.Code != c.status || time.Since(began) != c.after {
					t.Errorf("%s, %s request: %d after %s", name, request, w.Code, time.Since(began))
				}
			}
		})
	}
}
