package forwarded

import (
	"net"
	"net/http"
	"strconv"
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

// Likely reports whether r may have come through a proxy, even one that adds no header. The response
// to such a request must not begin before its body is read, because nginx then stops sending the body.
// It is a guess: use it only to choose a response that also suits a direct client.
func Likely(r *http.Request) bool { return Nginx(r) || hasProxyHeaders(r) }

// hasProxyHeaders is Likely without the order of the headers, in which Chromium resembles nginx.
func hasProxyHeaders(r *http.Request) bool {
	if Announced(r) || len(r.Header[headerProto])+len(r.Header[headerHost]) > 0 {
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
