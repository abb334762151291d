package forwarded

import (
	"bytes"
	"context"
	"net/http"
	"sync/atomic"
)

// HeaderOrder recognizes nginx on one connection. Without proxy_set_header, its request can have exactly
// the headers of a direct "ipfs add". Only their order differs, which net/http discards: nginx writes the
// body's length before all the client's headers, and clients write it after their User-Agent.
// Chromium does not, but a browser reads no response before it has sent the body anyway.
type HeaderOrder struct{ nginx atomic.Bool }

// Observe examines the result of one read from the connection, if that is the start of a POST.
func (o *HeaderOrder) Observe(data []byte) {
	// net/http may have read the first byte while it finished the previous request.
	if bytes.HasPrefix(bytes.TrimPrefix(data, []byte("P")), []byte("OST /")) {
		o.nginx.Store(lengthComesFirst(data))
	}
}

func lengthComesFirst(head []byte) (hasLength bool) {
	for line := range bytes.Lines(head) {
		switch name, _, _ := bytes.Cut(line, []byte(":")); string(name) {
		case "Content-Length", "Transfer-Encoding":
			hasLength = true
		case "Host": // nginx writes it before the length
			hasLength = false
		case "User-Agent", "user-agent": // the latter from a client that uses HTTP/2
			return hasLength
		case "\r\n":
			return false
		}
	}
	return false
}

type nginxKey struct{}

// Mark returns r, the connection's current request, with the finding that Nginx reports.
func (o *HeaderOrder) Mark(r *http.Request) *http.Request {
	if r.Method != http.MethodPost || !o.nginx.Load() {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), nginxKey{}, true))
}

// Nginx reports whether r is a POST that HeaderOrder has attributed to nginx.
func Nginx(r *http.Request) bool { return r.Context().Value(nginxKey{}) != nil }
