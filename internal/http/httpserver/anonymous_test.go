package httpserver

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// forwardedRequests are what reverse proxies send, and directRequests what clients on this machine send.
var (
	forwardedRequests = []string{
		"HTTP/1.1|Host: localhost|X-Forwarded-For: 192.0.2.1",
		"HTTP/1.1|Host: localhost|X-Forwarded-For: 127.0.0.1",
		"HTTP/1.1|Host: localhost|X-Forwarded-Proto: https",
		"HTTP/1.1|Host: localhost|X-Forwarded-Host: localhost",
		"HTTP/1.1|Host: localhost|X-Real-IP: 192.0.2.1",
		"HTTP/1.1|Host: localhost|Forwarded: for=192.0.2.1",
		"HTTP/1.1|Host: localhost|Via: 1.1 proxy",
		"HTTP/1.0|Host: 127.0.0.1:9094|Connection: close",                    // nginx with only proxy_pass
		"HTTP/1.1|Host: 127.0.0.1:9094|Connection: close|User-Agent: curl/8", // and with proxy_http_version
		"HTTP/1.1|Host: 192.0.2.7|User-Agent: curl/8",                        // a proxy that passes on Host
		"HTTP/1.1|Host: pins.example|User-Agent: curl/8",
	}
	directRequests = []string{
		"HTTP/1.1|Host: 127.0.0.1:9094|User-Agent: curl/8",
		"HTTP/1.1|Host: localhost:19094|User-Agent: curl/8", // an SSH tunnel
		"HTTP/1.1|Host: 127.0.0.1:9094|User-Agent: kubo|Connection: close",
		"HTTP/1.1|Host: [::1]:9094|Connection: close",
		"HTTP/1.1|Host: 0.0.0.0:9094|Connection: keep-alive|User-Agent: Mozilla/5.0",
	}
)

func TestForwardedRequestIsNotTheAdministrator(t *testing.T) {
	for name, proxies := range map[string][]netip.Prefix{"no proxies": nil, "trusted": {netip.MustParsePrefix("127.0.0.0/8")},
		"untrusted": {netip.MustParsePrefix("10.0.0.0/8")}} {
		var d *replica
		server := open(t, showCaller, func(_ *API, s *Shared) {
			s.Auth, d = withReplica(auth.Config{Hosts: []string{"pins.example"}, Proxies: proxies})
		})
		_, token := d.issue(nil)
		check := func(path, request string, want int) {
			c := dial(t, server, "")
			send(t, c, strings.ReplaceAll("GET "+path+" "+request+"||", "|", "\r\n"))
			if got := receive(t, c).StatusCode; got != want {
				t.Errorf("%s: %s %.80s: status %d, want %d", name, path, request, got, want)
			}
			_ = c.Close()
		}
		for _, request := range forwardedRequests {
			check("/", request, http.StatusForbidden)
			check("/", request+"|Authorization: Bearer "+token, http.StatusOK)
			check("/health", request, http.StatusOK)
		}
		for _, request := range directRequests {
			check("/", request, http.StatusOK)
		}
		server.shared.Auth.Set(auth.Config{Hosts: []string{"pins.example"}, Proxies: proxies, Insecure: true})
		for _, request := range forwardedRequests {
			check("/", request, http.StatusOK)
		}
	}
}

func TestClosedGatewayWithoutUsers(t *testing.T) {
	authenticator, d := withReplica(auth.Config{})
	_, token := d.issue(nil)
	h := protect(authenticator, API{Deny: DenyREST, ClosedGateway: true, SkipOriginCheck: true}, showCaller)
	for _, test := range []struct {
		from, host, header string
		want               int
	}{
		{"127.0.0.1", "127.0.0.1", "Accept: */*", http.StatusOK},
		{"[::1]", "bafkqaaa.ipfs.localhost:8080", "Origin: http://localhost:5173", http.StatusOK},
		{"192.0.2.1", "gateway.example", "Authorization: Bearer " + token, http.StatusOK},
		{"192.0.2.1", "localhost", "Accept: */*", http.StatusForbidden},
		{"127.0.0.1", "rebound.example", "Accept: */*", http.StatusForbidden},
		{"127.0.0.1", "localhost", "Origin: null", http.StatusForbidden},
		{"127.0.0.1", "localhost", "Origin: https://page.example", http.StatusForbidden},
		{"127.0.0.1", "localhost", "X-Forwarded-For: 192.0.2.1", http.StatusForbidden},
	} {
		if got := askFrom(h, test.from, "http://"+test.host, test.header).Code; got != test.want {
			t.Errorf("%.80v: status %d", test, got)
		}
	}
}
