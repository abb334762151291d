package httpserver

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/tunnel"
)

const plainConnect = "CONNECT 127.0.0.1:80 HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"

// statusOf sends a request and returns the status of its response.
func statusOf(t *testing.T, c net.Conn, in *bufio.Reader, request string) int {
	t.Helper()
	send(t, c, request)
	response, err := http.ReadResponse(in, nil)
	if err != nil {
		t.Fatalf("%q: %v", request, err)
	}
	return response.StatusCode
}

// After CONNECT, a connection is idle like any other, and its requests pass through the middleware.
func TestTunnelKeepsTheLimits(t *testing.T) {
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprintf("TLS %t", secure), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conns, handler := make(chan *conn, 1), tunnel.ToSelf(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
				c := inMemory(t, secure, func(w http.ResponseWriter, r *http.Request) {
					conns <- connOf(r)
					handler.ServeHTTP(w, r)
				}).dial()
				if secure {
					c = tls.Client(c, &tls.Config{InsecureSkipVerify: true})
				}
				defer c.Close()
				in := bufio.NewReader(c)
				for _, request := range []string{plainConnect, plainGet, plainConnect} {
					if status := statusOf(t, c, in, request); status != http.StatusOK {
						t.Fatalf("%q: status %d", request, status)
					}
					synctest.Sleep(idleTimeout - time.Second)
					l := (<-conns).listener
					l.mu.Lock()
					if l.count != 1 || l.idle.Len() != 1 {
						t.Errorf("after %q, %d of %d connections are idle; want 1 of 1", request, l.idle.Len(), l.count)
					}
					l.mu.Unlock()
				}
				begun := time.Now()
				_, _ = io.Copy(io.Discard, in)
				if took := time.Since(begun); took != time.Second {
					t.Errorf("the idle connection ended after another %s, want 1s", took)
				}
			})
		})
	}
}

func TestTunnelServesNoEarlyData(t *testing.T) {
	for request, want := range map[string]int{
		plainConnect + plainGet: http.StatusBadRequest,
		fmt.Sprintf("CONNECT 127.0.0.1:80 HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n%s", len(plainGet), plainGet): http.StatusOK,
	} {
		synctest.Test(t, func(t *testing.T) {
			c := inMemory(t, false, tunnel.ToSelf(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				t.Errorf("%q: the early data was served as a request", request)
			})).ServeHTTP).dial()
			defer c.Close()
			in, begun := bufio.NewReader(c), time.Now()
			status := statusOf(t, c, in, request)
			_, _ = io.Copy(io.Discard, in)
			if took := time.Since(begun); status != want || took > time.Second {
				t.Errorf("%q: status %d, closed after %s; want %d, and closed at once", request, status, took, want)
			}
		})
	}
}
