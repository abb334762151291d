package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestGatewayURLs(t *testing.T) {
	for text, want := range map[string]string{
		"https://Gateway.example/":         "[/dns/gateway.example/tcp/443/tls/http] <nil>",
		"https://[2001:db8::1]:8443":       "[/ip6/2001:db8::1/tcp/8443/tls/http] <nil>",
		"http://10.0.0.1":                  "[/ip4/10.0.0.1/tcp/80/http] <nil>",
		"gateway.example":                  "not a URL",
		"http://gateway.example":           "use https",
		"http://192.0.2.1":                 "use https",
		"https://0.0.0.0":                  "at which clients reach",
		"https://*.example":                "at which clients reach",
		"https://gateway.example/ipfs":     "cannot use a path",
		"https://gateway.example:0":        "the port",
		"https://gateway.example:65536":    "the port",
		"https://a:hidden@gateway.example": "user or password",
		"https://dweb.example":             "follow no redirects",
	} {
		c := Config{GatewayURLs: []string{text, text}, GatewayDomains: []string{"dweb.example"}}
		got := fmt.Sprint(c.GatewayAddresses(), errors.Join(c.validateNetwork()...))
		if !strings.Contains(got, want) || strings.Contains(got, "hidden") {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestRoutingWarnings(t *testing.T) {
	for want, c := range map[string]Config{
		"set ipfs.gateway_listen":            {GatewayRouting: true},
		"set ipfs.gateway_urls":              {GatewayRouting: true, IPFSGatewayListen: []string{"/ip4/127.0.0.1/tcp/8080"}},
		"ipfs.gateway_domains has no effect": {GatewayTrustless: true, GatewayDomains: []string{"dweb.example"}},
	} {
		if got := strings.Join(c.Warnings(), "\n"); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func FuzzGatewayURL(f *testing.F) {
	f.Add("https://gateway.example:8443/")
	f.Add("http://[::1%25lo]")
	f.Fuzz(func(t *testing.T, text string) {
		if addr, err := (Config{}).gatewayAddress(text); err == nil && (len(addr) > 4 || !strings.HasSuffix(addr.String(), "/http")) {
			t.Errorf("%q became %s", text, addr)
		}
	})
}
