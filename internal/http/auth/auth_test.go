package auth

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestRecheckNoticesAnExpiredCertificate(t *testing.T) {
	ca := &x509.Certificate{Raw: []byte("ca")}
	a := New(Config{Users: map[string]string{"ann": "right"}, Clients: &ClientCAs{certs: []*x509.Certificate{ca}}}, slog.New(slog.DiscardHandler))
	for _, left := range []time.Duration{time.Hour, -time.Hour} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{NotAfter: time.Now().Add(left)}, ca}}}
		if err := a.Policy().Rechecker(r, administrator(r, "ann"), true)(); (err == nil) != (left > 0) {
			t.Errorf("a certificate that expires in %s: %v", left, err)
		}
	}
}

// Trying a password on a token takes 600,000 rounds of PBKDF2 also with the cluster's
// secret, which used join tokens have. All versions make the same token; this one was
// computed with another implementation.
func TestTokenIsSlowToGuess(t *testing.T) {
	g := New(Config{Users: map[string]string{"ann": "right"}, TokenKey: []byte("the cluster's secret")}, slog.New(slog.DiscardHandler))
	const want = "YW5u.2000000000.wXZN0GdOkb9BdFuBdutBr6Esw1N83ZmYHr9Al0-_crQ"
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Authorization", "Bearer "+want)
	if user, ok := g.Policy().accessTokenUser(r, time.Unix(1999999999, 0)); !ok || user != "ann" {
		t.Error("the token does not count")
	}
}

// The throttle's memory is bounded.
func TestThrottleIsBounded(t *testing.T) {
	throttle, now := newThrottle(), time.Now()
	for i := range 3 * maxAddresses {
		throttle.recordFailure(netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), 32), "wrong", now)
		throttle.recordSuccess(strings.Repeat("x", i%200)+string(rune(i)), "ann", "right")
	}
	if len(throttle.byAddr) > maxAddresses || len(throttle.cache) > maxCredentials {
		t.Errorf("%d addresses, %d credentials", len(throttle.byAddr), len(throttle.cache))
	}
}
