package forwarded

import (
	"net"
	"net/http"
	"net/url"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// Announced reports whether r has the headers of a proxy, trusted or not, or uses HTTP/1.0, which is
// nginx's default.
func Announced(r *http.Request) bool {
	for _, name := range []string{"Via", "Forwarded", headerFor, headerPrefix, "X-Real-Ip"} {
		if len(r.Header[name]) > 0 {
			return true
		}
	}
	return r.ProtoMajor == 1 && r.ProtoMinor == 0 || Prefix(r) != ""
}

// Evident reports whether r has a sign of a proxy that no usual client on this machine gives. Unlike Likely, it
// may be the reason to refuse a request. A proxy that changes nothing, such as an SSH tunnel, gives no sign.
func Evident(r *http.Request) bool {
	return namesProxy(r) || orderOf(r).closeFirst || namesOtherAddress(r)
}

func namesProxy(r *http.Request) bool {
	return Announced(r) || len(r.Header[headerProto])+len(r.Header[headerHost]) > 0
}

// namesOtherAddress reports whether r arrived on loopback although its client has connected to something else.
func namesOtherAddress(r *http.Request) bool {
	local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	at := url.URL{Host: r.Host}
	if !isTCP || !local.IP.IsLoopback() || r.Host == "" || syntax.IsLocalHost(at.Hostname()) {
		return false
	}
	// Another name may resolve to loopback.
	return parseAddr(r.Host).IsValid() || at.Port() != "" && at.Port() != strconv.Itoa(local.Port) ||
		at.Port() == "" && local.Port != 80 && local.Port != 443
}

// Likely reports whether r may have come through a proxy, even one that adds no header. The response
// to such a request must not begin before its body is read, because nginx then stops sending the body.
// It is a guess: use it only to choose a response that also suits a direct client.
func Likely(r *http.Request) bool { return Nginx(r) || hasProxyHeaders(r) }

// hasProxyHeaders is Likely without the order of the headers, in which Chromium resembles nginx.
func hasProxyHeaders(r *http.Request) bool {
	if namesProxy(r) {
		return true
	}
	if r.Close && r.ContentLength > 0 { // as nginx sends a body that it has buffered
		return true
	}
	// A proxy sends the name of its group of servers, or the address that it listens on.
	local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	_, port, _ := net.SplitHostPort(r.Host)
	return isTCP && port != strconv.Itoa(local.Port)
}
