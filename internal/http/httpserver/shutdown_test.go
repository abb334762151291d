package httpserver

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// net/http notices that a connection is closed only once the request's body has been read.
func TestShutdownCancelsRequestWithUnreadBody(t *testing.T) {
	for name, start := range map[string]func(*testing.T, http.HandlerFunc) pipes{
		"API": func(t *testing.T, handler http.HandlerFunc) pipes { return inMemory(t, false, handler) },
		"admin socket": func(t *testing.T, handler http.HandlerFunc) pipes {
			p := pipes{make(chan net.Conn), make(chan struct{})}
			go func() { _ = ServeAdmin(t.Context(), p, handler) }()
			return p
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				requests, release := make(chan context.Context, 1), make(chan struct{})
				t.Cleanup(func() { // runs after the server's
					defer synctest.Sleep(time.Second) // net/http lingers after an unread body
					defer close(release)
					if synctest.Wait(); (<-requests).Err() == nil {
						t.Error("the request outlives the server")
					}
				})
				p := start(t, func(_ http.ResponseWriter, r *http.Request) {
					requests <- r.Context()
					<-release
				})
				send(t, p.dial(), "POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 10\r\n\r\n")
				synctest.Wait()
			})
		})
	}
}
