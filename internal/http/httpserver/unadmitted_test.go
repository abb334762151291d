package httpserver

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Connections that hold memory outside a request's share are closed, and others are served.
func TestUnadmittedMemory(t *testing.T) {
	fields := "Host: localhost\r\n" + strings.Repeat("a:\r\n", 100_000)
	for name, text := range map[string]string{
		"unfinished header": "GET / HTTP/1.1\r\n" + fields,
		"unread body":       "POST / HTTP/1.1\r\n" + fields + "Content-Length: 1000000\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			eachProtocol(t, func(t *testing.T, change func(*API, *Shared), client *http.Client, base func(*Server) string) {
				f := open(t, hello, func(a *API, s *Shared) {
					change(a, s)
					s.Timeouts, s.Memory = Timeouts{}, share.NewMemory(64<<20)
				})
				closed := make(chan error, 4)
				for range cap(closed) {
					c := dial(t, f, "")
					if f.shared.Certificate != nil {
						c = tls.Client(c, &tls.Config{InsecureSkipVerify: true})
					}
					_, _ = io.WriteString(c, text)
					go func(c net.Conn) {
						_ = c.SetReadDeadline(time.Now().Add(4 * time.Second)) // before the server's own timeouts
						_, err := io.Copy(io.Discard, c)
						closed <- err
					}(c)
				}
				if errors.Is(<-closed, os.ErrDeadlineExceeded) {
					t.Error("no connection was closed")
				}
				response, err := client.Get(base(f))
				if err != nil {
					t.Fatal(err)
				}
				_ = response.Body.Close()
			})
		})
	}
}

func TestUnadmittedEvictsTheOldestOfAKind(t *testing.T) {
	u, evicted := &unadmitted{limit: 8 * largeCharge, onEvict: func() {}}, ""
	for _, name := range "abcdefghABCi" {
		size := largeCharge
		if name < 'a' {
			size *= 2
		}
		u.set(&charge{evict: func() { evicted += string(name) }}, size)
	}
	if want := "abcdAe"; evicted != want {
		t.Errorf("evicted %s, want %s", evicted, want)
	}
}
