package client

import (
	"cmp"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// address is a parsed API address.
type address struct {
	base   string  // URL without a trailing slash
	socket string  // Unix socket path, if any
	peer   peer.ID // set for HTTP over libp2p
}

// inTheClear reports whether requests cross the network unencrypted, and to which host.
func (a address) inTheClear() (host string, clear bool) {
	u, err := url.Parse(a.base)
	if err != nil || a.socket != "" || a.peer != "" {
		return "", false
	}
	return u.Hostname(), syntax.InTheClear(u)
}

// parseAddr parses a multiaddr, a URL or host:port.
func parseAddr(text string, https bool) (address, error) {
	if !strings.HasPrefix(text, "/") {
		return fromURL(text, https)
	}
	addr, err := multiaddr.NewMultiaddr(text)
	if err != nil {
		return address{}, api.Errorf(api.CodeInvalid, "address %q is not a multiaddr: %w", text, err)
	}
	return fromMultiaddr(addr, https)
}

// fromURL parses a URL or host:port. Its errors never include a password.
func fromURL(text string, https bool) (address, error) {
	full := text
	if host, port, err := net.SplitHostPort(text); err == nil && host != "" && isPort(port) && !strings.ContainsAny(host, "/@") {
		if full = "http://" + text; https {
			full = "https://" + text
		}
	}
	u, err := url.Parse(full)
	// In http://user:123/word@host, the slash in the password makes "user:123" look like the host.
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.RawQuery != "" ||
		strings.Contains(u.Host, ":") && strings.Contains(strings.ReplaceAll(u.Path, "/@", "")+u.Fragment, "@") {
		return address{}, api.Errorf(api.CodeInvalid,
			"invalid address %q; use a multiaddr such as %s, a URL such as http://host:9094, or host:port", syntax.Redact(text), DefaultAddr)
	}
	return address{base: strings.TrimRight(u.Scheme+"://"+u.Host+u.EscapedPath(), "/")}, nil
}

func isPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil
}

func fromMultiaddr(addr multiaddr.Multiaddr, https bool) (address, error) {
	var at address
	var scheme, host, port string
	for _, part := range addr {
		switch part.Protocol().Code {
		case multiaddr.P_IP4, multiaddr.P_IP6, multiaddr.P_DNS, multiaddr.P_DNS4, multiaddr.P_DNS6:
			host = part.Value()
		case multiaddr.P_TCP:
			port = part.Value()
		case multiaddr.P_UNIX:
			at.socket = part.Value()
		case multiaddr.P_HTTPS, multiaddr.P_TLS:
			scheme = "https"
		case multiaddr.P_HTTP:
			scheme = cmp.Or(scheme, "http") // keep https in /tls/http
		case multiaddr.P_P2P:
			at.peer = peer.ID(part.RawValue()) // already validated
			scheme = "http"                    // libp2p provides the encryption
		default:
			return address{}, api.Errorf(api.CodeInvalid, "address %s: protocol /%s is not supported for the HTTP API", addr, part.Protocol().Name)
		}
	}
	if scheme == "" && https {
		scheme = "https"
	}
	scheme = cmp.Or(scheme, "http")
	switch {
	case at.socket != "":
		at.base = scheme + "://unix"
		return at, nil
	case host == "" || port == "":
		return address{}, api.Errorf(api.CodeInvalid, "address %s needs a host and a TCP port, as in %s", addr, DefaultAddr)
	}
	at.base = scheme + "://" + net.JoinHostPort(host, port)
	return at, nil
}
