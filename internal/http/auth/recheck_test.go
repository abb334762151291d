package auth

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestRequestsOutlastExpiryAndOutdatedUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := &x509.Certificate{Raw: []byte("ca")}
		a := New(Config{Users: map[string]string{"ann": "right"}, TokenKey: []byte("key"), Clients: &ClientCAs{certs: []*x509.Certificate{ca}}},
			slog.New(slog.DiscardHandler))
		p, certified := a.Policy(), login("", "")
		certified.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{NotAfter: time.Now().Add(time.Hour)}, ca}}}
		ann, token, _ := p.IssueToken(login("ann", "right"))
		_, session, _ := p.Login(login("", ""), "ann", "right")
		stream := p.Rechecker(certified, ann, true)
		checks := map[string]func() *api.Error{"certificate": p.Rechecker(certified, ann, false),
			"access token": p.Rechecker(login("", token.Token), ann, false), "session": p.SessionRechecker(login("", ""), session)}
		expect := func(when string, want *api.Error) {
			for name, check := range checks {
				if err := check(); (err == nil) != (want == nil) {
					t.Errorf("%s, %s: %v", name, when, err)
				}
			}
		}
		outdated := true
		a.SetOutdated(func(diagnostics bool) bool { return outdated && !diagnostics })
		for name, check := range checks {
			if err := check(); (err == nil) != (name == "certificate") || err != nil && err.Code != api.CodeUnavailable {
				t.Errorf("outdated users, %s: %v", name, err)
			}
		}
		if err := p.ForDiagnostics().SessionRechecker(login("", ""), session)(); err != nil {
			t.Errorf("outdated users, diagnostics: %v", err)
		}
		if _, refusal := p.Resume(login("", ""), session); refusal == nil || refusal.Err.Code != api.CodeUnavailable {
			t.Errorf("a new request of the session gets %v", refusal)
		}
		outdated = false
		time.Sleep(2 * tokenTTL)
		expect("expired", nil)
		if stream() == nil {
			t.Error("an endless stream outlasts its certificate")
		}
		a.Set(Config{Users: map[string]string{"ann": "new"}, TokenKey: p.TokenKey})
		expect("withdrawn", errWithdrawn)
	})
}

func TestRecheckWhileHashingIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, r := New(Config{Users: map[string]string{"ann": "$2a" + vector}}, slog.New(slog.DiscardHandler)), login("ann", "U*U")
		check := a.Policy().Rechecker(r, administrator(r, "ann"), false)
		a.hashes.busy <- struct{}{}
		if err := check(); err != nil {
			t.Errorf("with the same hash: %v", err)
		}
		a.Set(Config{Users: map[string]string{"ann": "$2b" + vector}})
		if err := check(); err != ErrUndecided {
			t.Errorf("with another hash: %v", err)
		}
		<-a.hashes.busy
		if err := check(); err != nil {
			t.Errorf("with another hash of the same password: %v", err)
		}
	})
}
