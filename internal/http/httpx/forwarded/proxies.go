package forwarded

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	headerFor    = "X-Forwarded-For"
	headerProto  = "X-Forwarded-Proto"
	headerHost   = "X-Forwarded-Host"
	headerPrefix = "X-Forwarded-Prefix"
)

// Proxies holds the address ranges of the reverse proxies whose headers are believed.
type Proxies []netip.Prefix

// Trusts reports whether a remote address, as in http.Request, is that of a proxy. A client of a Unix
// socket counts as 127.0.0.1.
func (p Proxies) Trusts(remote string) bool {
	if remote == "" || remote == "@" {
		remote = "127.0.0.1"
	}
	return len(p) > 0 && p.contains(parseAddr(remote))
}

func (p Proxies) contains(addr netip.Addr) bool {
	return slices.ContainsFunc(p, func(r netip.Prefix) bool { return r.Contains(addr) })
}

// parseAddr parses an IP address with or without a port. Other text gives the invalid address.
func parseAddr(text string) netip.Addr {
	if host, _, err := net.SplitHostPort(text); err == nil {
		text = host
	}
	addr, _ := netip.ParseAddr(strings.Trim(text, "[]"))
	return addr.Unmap().WithZone("")
}

// hop is what Resolve learned about a request from a trusted proxy.
type hop struct {
	prefix string
	host   string // the Host header that the proxy sent
}

type hopKey struct{}

// validPrefix admits only paths that need no escaping in a URL or a header.
var validPrefix = regexp.MustCompile(`^(/([\w.~@+=:-]|%[[:xdigit:]]{2})+)+$`)

// Resolve returns the request as its client sent it. If r comes from one of the proxies, the result has
// the client's RemoteAddr and Host, and a Prefix. Otherwise it lacks the headers that would claim them.
func (p Proxies) Resolve(r *http.Request) (*http.Request, *api.Error) {
	out := r.Clone(r.Context())
	for _, name := range []string{headerFor, headerProto, headerHost, headerPrefix} {
		out.Header.Del(name)
	}
	if namesProxy(r) && !Announced(out) {
		out.Header.Set("Via", "1.1 unknown") // even a proxy that is not trusted limits how one can respond
	}
	if !p.Trusts(r.RemoteAddr) {
		return out, nil
	}
	prefix := strings.TrimRight(first(r, headerPrefix), "/")
	if prefix != "" && (!validPrefix.MatchString(prefix) || path.Clean(prefix) != prefix) {
		return r, api.Errorf(api.CodeInvalid, "header %s: %.80q is not a path such as /cluster; correct the reverse proxy's configuration",
			headerPrefix, prefix)
	}
	if client := p.client(r); client.IsValid() {
		out.RemoteAddr = netip.AddrPortFrom(client, 0).String()
		out.Header.Set(headerFor, client.String())
	}
	if host := first(r, headerHost); host != "" {
		out.Host = host
	}
	if proto := first(r, headerProto); proto != "" {
		out.Header.Set(headerProto, strings.ToLower(proto))
	}
	return out.WithContext(context.WithValue(r.Context(), hopKey{}, hop{prefix: prefix, host: r.Host})), nil
}

// client returns the last address in X-Forwarded-For that is not a proxy's. The client may have
// written those before it.
func (p Proxies) client(r *http.Request) (client netip.Addr) {
	for list := strings.Join(r.Header.Values(headerFor), ","); !client.IsValid() || p.contains(client); {
		comma := strings.LastIndexByte(list, ',')
		addr := parseAddr(strings.TrimSpace(list[comma+1:]))
		if !addr.IsValid() {
			break
		}
		client, list = addr, list[:max(comma, 0)]
	}
	return client
}

// first returns the value that the outermost proxy gave a header.
func first(r *http.Request, name string) string {
	value, _, _ := strings.Cut(r.Header.Get(name), ",")
	return strings.TrimSpace(value)
}

// Prefix returns the path that a trusted proxy removed from the start of r's, or "".
func Prefix(r *http.Request) string {
	h, _ := r.Context().Value(hopKey{}).(hop)
	return h.prefix
}

// ReceivedHost returns the Host header with which r reached this peer.
func ReceivedHost(r *http.Request) string {
	if h, ok := r.Context().Value(hopKey{}).(hop); ok {
		return h.host
	}
	return r.Host
}
