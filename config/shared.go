package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// scope says which peers should have the same value of a setting.
type scope uint8

const (
	ofPeer     scope = iota // none
	ofLeader                // all, because the leader's value applies
	ofHTTP                  // those that serve any API or the gateway, because a load balancer may choose any of them
	ofREST                  // those that serve the REST API
	ofProxy                 // those that serve the IPFS API proxy
	ofPinsvc                // those that serve the Pinning Service API
	ofGateway               // those that serve the gateway
	ofEmbedded              // those with an embedded node
)

// includes reports whether a peer with the settings c is in the scope.
func (s scope) includes(c *Config) bool {
	remote := c.hasCredentials() || c.Insecure || len(c.TrustedProxies) > 0 // otherwise the APIs are for this machine
	switch s {
	case ofHTTP:
		return ofREST.includes(c) || ofProxy.includes(c) || ofPinsvc.includes(c) || ofGateway.includes(c)
	case ofREST:
		return remote && len(c.RESTListen) > 0
	case ofProxy:
		return remote && len(c.ProxyListen) > 0
	case ofPinsvc:
		return remote && len(c.PinsvcListen) > 0
	case ofEmbedded:
		return c.IPFSNode == ""
	case ofGateway:
		return len(c.IPFSGatewayListen) > 0
	}
	return s == ofLeader
}

// LeaderApplies reports whether the leader's value of a setting applies to the entire cluster.
func LeaderApplies(key string) bool {
	return slices.ContainsFunc(settings, func(s setting) bool { return s.key == key && s.scope == ofLeader })
}

// Shared returns the settings that should have the same value on other peers, by key. Nothing in it
// derives from a password or another secret.
func (c Config) Shared() map[string]string {
	values := map[string]string{}
	for _, s := range settings {
		if s.scope.includes(&c) && !slices.Contains(c.MayDiffer, s.key) {
			values[s.key] = s.canonical(&c)
		}
	}
	return values
}

// canonical returns one text for all spellings of a value. Peers of different releases compare it, so it
// must not change.
func (s setting) canonical(c *Config) string {
	field := s.field(c)
	switch field {
	case &c.ClientCA: // paths differ between machines
		return setOrEmpty(c.ClientCA != "")
	case &c.GatewayAuth:
		return fmt.Sprint(c.gatewayNeedsCredentials())
	case &c.GatewayDenylists:
		return setOrEmpty(len(c.GatewayDenylists) > 0)
	case &c.sourceGateways:
		return joinSet(strings.Split(sourcegateway.List(c.sourceGateways).String(), ","))
	case &c.SpreadBy: // the only list whose order matters
		return strings.Join(c.SpreadBy, ",")
	case &c.TrustedProxies, &c.WebhooksAllow:
		ranges, _ := parseRanges(s.key, *field.(*[]string)) // Validate reports the error
		var texts []string
		for _, r := range ranges {
			texts = append(texts, r.Masked().String())
		}
		return joinSet(texts)
	}
	switch field := field.(type) {
	case *secret:
		return setOrEmpty(*field != "")
	case *users:
		return joinSet(slices.Collect(maps.Keys(*field)))
	case *Bytes:
		return humanize.Comma(int64(*field)) + " B"
	case *[]string:
		var texts []string
		for _, text := range *field {
			texts = append(texts, syntax.RedactURL(text))
		}
		return joinSet(texts)
	}
	return syntax.RedactURL(fmt.Sprint(s.value(c)))
}

func setOrEmpty(set bool) string {
	if set {
		return "set"
	}
	return ""
}

func joinSet(texts []string) string {
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), ",")
}

func (c Config) validateMayDiffer() (p problems) {
	for _, key := range c.MayDiffer {
		p.addIf(!isSetting(key), "cluster.may_differ: %q is not a setting; use the subject of the alert, such as ipfs.gateway_auth", syntax.Redact(key))
	}
	return p
}
