package httpserver

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// pipes is an in-memory listener, which works with synctest's clock.
type pipes struct {
	waiting chan net.Conn
	ended   chan struct{}
}

func (p pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.waiting:
		return c, nil
	case <-p.ended:
		return nil, net.ErrClosed
	}
}

func (p pipes) Close() error   { close(p.ended); return nil }
func (p pipes) Addr() net.Addr { return &net.UnixAddr{} }

func (p pipes) dial() net.Conn {
	here, there := net.Pipe()
	p.waiting <- there
	return here
}

// inMemory runs a server on a pipes listener.
func inMemory(t *testing.T, secure bool, handler http.HandlerFunc) pipes {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	s := Shared{Auth: auth.New(auth.Config{}, logger), Unavailable: func() *api.Error { return nil }, Logger: logger}
	if secure {
		s.Certificate = newCertificate(t, filepath.Join(t.TempDir(), "tls"), 90*day).load(t)
	}
	f, err := Open(API{Name: "test", Deny: DenyREST}, s)
	if err != nil {
		t.Fatal(err)
	}
	p := pipes{make(chan net.Conn), make(chan struct{})}
	f.listeners = []*limitListener{newLimitListener(p, Limits{}.orDefaults(), time.Minute, func(net.Conn) {})}
	f.SetHandler(handler)
	run(t, f)
	return p
}

// An unused connection, as Go's client opens them, gets the keep-alive timeout. Once any request
// has begun, the header timeout applies.
func TestFirstRequest(t *testing.T) {
	const half = len(plainGet) / 2
	for name, test := range map[string]struct {
		begins, goesOn time.Duration // delays before the request starts and continues; 0 means never
		answered       bool
		ends           time.Duration
	}{
		"at once":              {time.Nanosecond, 9 * time.Second, true, 9*time.Second + idleTimeout},
		"late":                 {9900 * time.Millisecond, 9 * time.Second, true, 18900*time.Millisecond + idleTimeout},
		"very late":            {119 * time.Second, 9 * time.Second, true, 128*time.Second + idleTimeout},
		"never":                {0, 0, false, idleTimeout},
		"half of it":           {time.Nanosecond, 0, false, readHeaderTimeout},
		"half of it, and late": {time.Minute, 0, false, time.Minute + readHeaderTimeout},
	} {
		for _, secure := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, TLS %t", name, secure), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := inMemory(t, secure, hello).dial()
					if secure {
						c = tls.Client(c, &tls.Config{InsecureSkipVerify: true})
					}
					var client sync.WaitGroup
					defer client.Wait()
					defer c.Close()
					begun := time.Now()
					client.Go(func() {
						if test.begins > 0 {
							time.Sleep(test.begins)
							_, _ = io.WriteString(c, plainGet[:half])
						}
						if test.goesOn > 0 {
							time.Sleep(test.goesOn)
							_, _ = io.WriteString(c, plainGet[half:])
						}
					})
					in := bufio.NewReader(c)
					response, err := http.ReadResponse(in, nil)
					if answered := err == nil && response.StatusCode == http.StatusOK; answered != test.answered {
						t.Errorf("answered %t after %s: %v", answered, time.Since(begun), err)
					}
					_, _ = io.Copy(io.Discard, in)
					if took := time.Since(begun).Round(time.Millisecond); took != test.ends {
						t.Errorf("the connection ended after %s, want %s", took, test.ends)
					}
				})
			})
		}
	}
}

// coalescingConn sends the end of a handshake together with the data that follows.
type coalescingConn struct {
	net.Conn
	writes int
	held   []byte
}

func (c *coalescingConn) Write(p []byte) (int, error) {
	if c.writes++; c.writes == 2 {
		c.held = bytes.Clone(p)
		return len(p), nil
	}
	_, err := c.Conn.Write(append(c.held, p...))
	c.held = nil
	return len(p), err
}

// A request that arrives with the end of the handshake gets the normal body timeouts.
func TestRequestWithHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := inMemory(t, true, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			hello(w, r)
		})
		c := tls.Client(&coalescingConn{Conn: p.dial()}, &tls.Config{InsecureSkipVerify: true})
		defer c.Close()
		begun := time.Now()
		send(t, c, "POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 10\r\n\r\nhello")
		receive(t, c)
		if took, want := time.Since(begun), (Timeouts{}).orDefaults().Pause; took != want {
			t.Errorf("the body was given up after %s, want %s", took, want)
		}
	})
}

// The TLS handshake has its own timeout, which does not affect HTTP/2 afterwards.
func TestHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := inMemory(t, true, hello)
		silent, begun := p.dial(), time.Now()
		_, _ = silent.Read(make([]byte, 1))
		if took := time.Since(begun); took != readHeaderTimeout {
			t.Errorf("a handshake that does not begin is waited for %s", took)
		}
		dialled := 0
		transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
			DialContext: func(context.Context, string, string) (net.Conn, error) { dialled++; return p.dial(), nil }}
		defer transport.CloseIdleConnections()
		for range 3 {
			response, err := (&http.Client{Transport: transport}).Get("https://127.0.0.1/")
			if err != nil {
				t.Fatal(err)
			}
			_ = response.Body.Close()
			if response.ProtoMajor != 2 {
				t.Errorf("the answer is one of %s", response.Proto)
			}
			time.Sleep(idleTimeout - time.Second)
		}
		if dialled != 1 {
			t.Errorf("%d connections for three requests", dialled)
		}
	})
}

// After an early response, a stalled or trickling upload is aborted quickly, whatever the upload
// pause setting.
func TestEarlyResponseTimeout(t *testing.T) {
	for _, secure := range []bool{false, true} {
		for _, pause := range []time.Duration{time.Hour, time.Second} {
			synctest.Test(t, func(t *testing.T) {
				c := inMemory(t, secure, hello).dial()
				if secure {
					c = tls.Client(c, &tls.Config{InsecureSkipVerify: true})
				}
				defer c.Close()
				begun := time.Now()
				send(t, c, "POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 10000\r\n\r\nhello")
				var client sync.WaitGroup
				defer client.Wait()
				client.Go(func() {
					for err := error(nil); err == nil; _, err = c.Write([]byte("x")) {
						time.Sleep(pause)
					}
				})
				_, _ = io.Copy(io.Discard, c)
				if took := time.Since(begun); took > 45*time.Second {
					t.Errorf("TLS %t, pauses of %s: the connection ended after %s", secure, pause, took)
				}
			})
		}
	}
}
