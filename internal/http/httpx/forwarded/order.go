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
type HeaderOrder struct{ lengthFirst, closeFirst atomic.Bool }

// Observe examines the result of one read from the connection, if that is the start of a request.
func (o *HeaderOrder) Observe(data []byte) {
	if closeComesFirst(data) {
		o.closeFirst.Store(true)
	}
	// net/http may have read the first byte while it finished the previous request.
	if bytes.HasPrefix(bytes.TrimPrefix(data, []byte("P")), []byte("OST /")) {
		o.lengthFirst.Store(lengthComesFirst(data))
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

// closeComesFirst reports whether Host and "Connection: close" are the first headers, and a User-Agent follows.
// nginx writes those two itself. A client that closes its connection says so after its User-Agent.
func closeComesFirst(head []byte) bool {
	_, rest, _ := bytes.Cut(head, []byte("\n"))
	if !bytes.HasPrefix(rest, []byte("Host: ")) {
		return false
	}
	_, rest, _ = bytes.Cut(rest, []byte("\n"))
	if !bytes.HasPrefix(rest, []byte("Connection: close\r\n")) {
		return false
	}
	rest, _, _ = bytes.Cut(rest, []byte("\r\n\r\n"))
	return bytes.Contains(bytes.ToLower(rest), []byte("\nuser-agent:"))
}

type nginxKey struct{}

// order is what HeaderOrder has found in one request.
type order struct{ lengthFirst, closeFirst bool }

// Mark returns r, the connection's current request, with the findings that Nginx and Evident use.
func (o *HeaderOrder) Mark(r *http.Request) *http.Request {
	found := order{lengthFirst: r.Method == http.MethodPost && o.lengthFirst.Load(), closeFirst: r.Close && o.closeFirst.Load()}
	if found == (order{}) {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), nginxKey{}, found))
}

func orderOf(r *http.Request) order {
	found, _ := r.Context().Value(nginxKey{}).(order)
	return found
}

// Nginx reports whether r is a POST that HeaderOrder has attributed to nginx.
func Nginx(r *http.Request) bool { return orderOf(r).lengthFirst }
