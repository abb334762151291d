package tunnel

import (
	"io"
	"net"
	"net/http"
)

// ToSelf is middleware that accepts CONNECT, whatever its target. It connects to nothing: the same server
// reads the requests that follow, with all its middleware and limits.
func ToSelf(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodConnect {
			accept(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	})
}

// accept returns the connection to its server as a new one, because net/http closes it after a response to CONNECT.
func accept(w http.ResponseWriter, r *http.Request) {
	server, ok := r.Context().Value(http.ServerContextKey).(*http.Server)
	if !ok || r.ContentLength != 0 {
		return // a body must not be read as a request
	}
	conn, buffer, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return // HTTP/2 keeps the connection open anyway
	}
	// The server knows its connections by their type, so no wrapper can replay data that has been read.
	if buffer.Reader.Buffered() > 0 {
		_, _ = io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"+
			"data came before the response to CONNECT; wait for that response\n")
		_ = conn.Close()
		return
	}
	l := &singleListener{conn: conn}
	if _, err := io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n"); err == nil {
		_ = server.Serve(l) // it returns at the second Accept, or at once after a shutdown
	}
	if !l.accepted {
		_ = conn.Close()
	}
}

// singleListener is a listener with one connection.
type singleListener struct {
	conn     net.Conn
	accepted bool
}

func (l *singleListener) Accept() (net.Conn, error) {
	if l.accepted {
		return nil, net.ErrClosed
	}
	l.accepted = true
	return l.conn, nil
}

func (l *singleListener) Close() error   { return nil }
func (l *singleListener) Addr() net.Addr { return l.conn.LocalAddr() }
