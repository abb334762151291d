package httpserver

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
	"github.com/holdfast-ipfs/holdfast/ipfsproxy"
)

// failingNode returns a handler whose response aborts after size bytes.
func failingNode(size int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("Trailer", "X-Stream-Error")
		w.Header().Set("Content-Type", "text/plain")
		_, _ = io.WriteString(w, strings.Repeat("x", size))
		w.Header().Set("X-Stream-Error", "a block is missing")
	})
}

// INV-END: a client can tell that a proxied response was aborted. An HTTP/1.0 client sees a reset,
// since a normal close would end the response, and an HTTP/1.1 client gets no final chunk. The
// connection's slot is released.
func TestAbortedResponseIsDetectable(t *testing.T) {
	certificate := newCertificate(t, t.TempDir(), time.Hour).load(t)
	noRoom := spool.New(nil, spool.Limits{Memory: 1}) // so that no response can be buffered
	for _, secure := range []bool{false, true} {
		for _, version := range []string{"1.0", "1.1"} {
			for _, body := range []string{"", "a body"} {
				for _, size := range []int{100, 1 << 20} {
					name := fmt.Sprintf("TLS %t, HTTP/%s, %d bytes of a request, %d of an answer", secure, version, len(body), size)
					f := open(t, ipfsproxy.New(ipfsproxy.Deps{Node: failingNode(size), Spools: noRoom}, ipfsproxy.Config{}).ServeHTTP, func(_ *API, s *Shared) {
						s.Limits = Limits{Connections: 4, PerAddress: 2}
						s.Auth.Set(auth.Config{Insecure: true}) // HTTP/1.0 is a sign of a proxy
						if secure {
							s.Certificate = certificate
						}
					})
					for range 5 { // more than the connection limit
						plain := dial(t, f, "")
						var c net.Conn = plain
						if secure {
							c = tls.Client(plain, &tls.Config{InsecureSkipVerify: true})
						}
						send(t, c, fmt.Sprintf("POST /api/v0/cat?arg=x HTTP/%s\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n%s", version, len(body), body))
						got, err := readResponse(c)
						if err == nil {
							t.Errorf("%s: a clean end after %d bytes", name, got)
						}
						if version == "1.0" && !errors.Is(err, syscall.ECONNRESET) {
							t.Errorf("%s: no reset but %v", name, err)
						}
						if version == "1.1" && got != size {
							t.Errorf("%s: %d bytes came, then %v", name, got, err)
						}
						_ = c.Close()
					}
				}
			}
		}
	}
}

// readResponse reads a response to its end or to the first error.
func readResponse(c net.Conn) (bytes int, err error) {
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return 0, err // a reset discards unread data
	}
	n, err := io.Copy(io.Discard, response.Body)
	return int(n), err
}
