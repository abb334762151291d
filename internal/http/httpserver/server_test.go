package httpserver

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// waitTimeout is how long a test waits for an expected event.
const waitTimeout = 20 * time.Second

// safeIdleTimeout is long enough for a write that must succeed, even on a busy machine.
const safeIdleTimeout = 3 * time.Second

// shortTimeouts are short enough for tests.
var shortTimeouts = Timeouts{Idle: 300 * time.Millisecond, Pause: 300 * time.Millisecond, Trickle: 600 * time.Millisecond, Drain: 300 * time.Millisecond}

// open runs a server until the test ends.
func open(t *testing.T, handler http.HandlerFunc, change func(*API, *Shared)) *Server {
	t.Helper()
	a := API{Name: "test", Listen: []string{"/ip4/127.0.0.1/tcp/0"}, Deny: DenyREST, Open: func(r *http.Request) bool { return r.URL.Path == "/health" }}
	logger := slog.New(slog.DiscardHandler)
	s := Shared{Auth: auth.New(auth.Config{}, logger), Unavailable: func() *api.Error { return nil }, Logger: logger}
	if change != nil {
		change(&a, &s)
	}
	f, err := Open(a, s)
	if err != nil {
		t.Fatal(err)
	}
	f.SetHandler(handler)
	run(t, f)
	return f
}

// run serves until the test ends.
func run(t *testing.T, f *Server) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- f.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func address(f *Server, i int) (network, addr string) {
	a := f.listeners[i].Addr()
	return a.Network(), a.String()
}

// dial opens a raw connection and closes it with the test.
func dial(t *testing.T, f *Server, from string) net.Conn {
	t.Helper()
	var dialer net.Dialer
	if from != "" {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(from)}
	}
	network, addr := address(f, 0)
	c, err := dialer.Dial(network, addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(waitTimeout))
	return c
}

func send(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
}

func receive(t *testing.T, c net.Conn) *http.Response {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	return response
}

// await receives from a channel or fails the test.
func await[T any](t *testing.T, what string, from <-chan T) T {
	t.Helper()
	select {
	case got := <-from:
		return got
	case <-time.After(waitTimeout):
		t.Fatalf("%s: nothing came within %s", what, waitTimeout)
		panic("unreachable")
	}
}

const plainGet = "GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"

func hello(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hello") }

// Idle connections are evicted, whether or not they have served a request.
func TestIdleConnectionsAreEvicted(t *testing.T) {
	f := open(t, hello, func(_ *API, s *Shared) { s.Limits = Limits{Connections: 8, PerAddress: 8} })
	var kept []net.Conn
	for i := range 40 {
		c := dial(t, f, "")
		if i%2 == 0 {
			send(t, c, plainGet)
			if got := receive(t, c); got.StatusCode != http.StatusOK {
				t.Fatalf("connection %d: %s", i, got.Status)
			}
		}
		// The server marks it idle after the response.
		for began := time.Now(); i == 0 && f.listeners[0].idleCount() == 0; runtime.Gosched() {
			if time.Since(began) > time.Minute {
				t.Fatal("the first connection did not become idle")
			}
		}
		kept = append(kept, c)
	}
	if n := f.listeners[0].openCount(); n > 8 {
		t.Errorf("%d connections are held", n)
	}
	if _, err := kept[0].Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the longest quiet connection is open: %v", err)
	}
	if problems := f.Conditions(); len(problems) > 0 {
		t.Errorf("nobody was turned away: %v", problems)
	}
}

func (g *limitListener) openCount() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.count
}

func (g *limitListener) idleCount() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.idle.Len()
}

// A listener full of active requests rejects the next client, and one address cannot fill it.
func TestFullListener(t *testing.T) {
	release, running := make(chan struct{}), make(chan struct{}, 8)
	f := open(t, func(w http.ResponseWriter, r *http.Request) {
		running <- struct{}{}
		<-release
	}, func(_ *API, s *Shared) { s.Limits = Limits{Connections: 5, PerAddress: 3} })
	defer close(release)
	for range 3 {
		send(t, dial(t, f, ""), plainGet)
		await(t, "a request", running)
	}
	refused := dial(t, f, "")
	send(t, refused, plainGet)
	if got := receive(t, refused); got.StatusCode != http.StatusServiceUnavailable || got.Header.Get("Retry-After") == "" {
		t.Errorf("one connection too many of an address: %s %v", got.Status, got.Header)
	}
	for range 2 {
		send(t, dial(t, f, "127.0.0.2"), plainGet)
		await(t, "a request from another address", running)
	}
	refused = dial(t, f, "127.0.0.3")
	send(t, refused, plainGet)
	if got := receive(t, refused); got.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("one connection too many: %s", got.Status)
	}
	if problems := f.Conditions(); len(problems) != 1 || !strings.Contains(problems[0].Message, "2 connections") {
		t.Errorf("conditions %v", problems)
	}
}

// endless writes until a write fails.
func endless(ended chan<- error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		chunk := bytes.Repeat([]byte("x"), 256<<10)
		for {
			if _, err := w.Write(chunk); err != nil {
				ended <- err
				return
			}
		}
	}
}

// eachProtocol runs test once for each way of reaching a server.
func eachProtocol(t *testing.T, test func(t *testing.T, change func(*API, *Shared), client *http.Client, base func(*Server) string)) {
	for _, secure := range []bool{false, true} {
		name := map[bool]string{false: "HTTP/1", true: "HTTP/2"}[secure]
		t.Run(name, func(t *testing.T) {
			transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: secure}
			t.Cleanup(transport.CloseIdleConnections)
			change := func(_ *API, s *Shared) {
				s.Timeouts = shortTimeouts
				if secure {
					s.Certificate = newCertificate(t, filepath.Join(t.TempDir(), "tls"), time.Hour*24*90).load(t)
				}
			}
			base := func(f *Server) string {
				_, addr := address(f, 0)
				return map[bool]string{false: "http://", true: "https://"}[secure] + addr
			}
			test(t, change, &http.Client{Transport: transport}, base)
		})
	}
}

// A client that stops reading loses its request, but not others on the same connection.
func TestClientThatStopsReading(t *testing.T) {
	t.Parallel()
	eachProtocol(t, func(t *testing.T, change func(*API, *Shared), client *http.Client, base func(*Server) string) {
		t.Parallel()
		ended := make(chan error, 1)
		f := open(t, endless(ended), func(a *API, s *Shared) {
			change(a, s)
			s.Timeouts.Idle = safeIdleTimeout
		})
		response, err := client.Get(base(f))
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if err := await(t, "the end of the answer", ended); err == nil {
			t.Error("written without an error")
		}
	})
}

// A slow but steady reader gets the complete response.
func TestSlowReader(t *testing.T) {
	const size = 16 << 20
	f := open(t, func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(make([]byte, size)) },
		func(_ *API, s *Shared) { s.Timeouts = Timeouts{Idle: 2 * time.Second} })
	c := dial(t, f, "")
	send(t, c, plainGet)
	response := receive(t, c)
	pause := time.NewTicker(shortTimeouts.Idle / 4)
	defer pause.Stop()
	total := int64(0)
	for {
		n, err := io.CopyN(io.Discard, response.Body, 2<<20)
		if total += n; err != nil {
			break
		}
		<-pause.C
	}
	if total != size {
		t.Errorf("got %d of %d bytes", total, size)
	}
}

// When a client stops sending, the handler's read fails, which releases its resources.
func TestClientThatStopsSending(t *testing.T) {
	eachProtocol(t, func(t *testing.T, change func(*API, *Shared), client *http.Client, base func(*Server) string) {
		ended := make(chan error, 1)
		f := open(t, func(w http.ResponseWriter, r *http.Request) {
			_, err := io.Copy(io.Discard, r.Body)
			ended <- err
			hello(w, r)
		}, change)
		body, input := io.Pipe()
		defer input.Close()
		go func() {
			_, _ = input.Write(make([]byte, 600<<10)) // and no more
		}()
		go func() {
			if response, err := client.Post(base(f), "text/plain", body); err == nil {
				_ = response.Body.Close()
			}
		}()
		if err := await(t, "the end of the request", ended); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("ended with %v", err)
		}
	})
}

// A client that trickles single bytes times out too.
func TestTrickle(t *testing.T) {
	ended := make(chan error, 1)
	f := open(t, func(w http.ResponseWriter, r *http.Request) {
		_, err := io.Copy(io.Discard, r.Body)
		ended <- err
	}, func(_ *API, s *Shared) { s.Timeouts = shortTimeouts })
	c := dial(t, f, "")
	send(t, c, "POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1000000\r\n\r\n")
	pause := time.NewTicker(shortTimeouts.Idle / 6)
	defer pause.Stop()
	for {
		select {
		case err := <-ended:
			if api.CodeOf(err) != api.CodeInvalid {
				t.Errorf("ended with %v", err)
			}
			return
		case <-pause.C:
			_, _ = c.Write([]byte("x"))
		case <-time.After(waitTimeout):
			t.Fatal("the trickle is read for ever")
		}
	}
}

// A slow handler does not time out, whether or not it read the body, and the connection stays reusable.
func TestSlowHandlerDoesNotTimeOut(t *testing.T) {
	t.Parallel()
	eachProtocol(t, func(t *testing.T, change func(*API, *Shared), client *http.Client, base func(*Server) string) {
		t.Parallel()
		f := open(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/unread" {
				_, _ = io.Copy(io.Discard, r.Body)
			}
			if r.URL.Path == "/begun" || r.URL.Path == "/unread" {
				_ = http.NewResponseController(w).Flush()
			}
			select {
			case <-time.After(safeIdleTimeout + time.Second):
				hello(w, r)
			case <-r.Context().Done():
				_, _ = io.WriteString(w, "cut off: "+context.Cause(r.Context()).Error())
			}
		}, func(a *API, s *Shared) {
			change(a, s)
			s.Timeouts.Idle = safeIdleTimeout
		})
		var all sync.WaitGroup
		for _, path := range []string{"/", "/begun", "/unread"} {
			all.Go(func() {
				response, err := client.Post(base(f)+path, "text/plain", strings.NewReader("some words"))
				if err != nil {
					t.Error(path, err)
					return
				}
				got, err := io.ReadAll(response.Body)
				_ = response.Body.Close()
				if err != nil || string(got) != "hello" {
					t.Errorf("%s: %q, %v", path, got, err)
				}
			})
		}
		all.Wait()
	})
}

// A request without a body timeout survives a pause.
func TestNoBodyTimeout(t *testing.T) {
	f := open(t, func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).EnableFullDuplex()
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush()
		got, err := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s %v", got, err)
	}, func(a *API, s *Shared) {
		s.Timeouts = shortTimeouts
		a.NoBodyTimeout = func(r *http.Request) bool { return r.URL.Path == "/bulk" }
	})
	c := dial(t, f, "")
	send(t, c, "POST /bulk HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 2\r\n\r\na")
	response := receive(t, c)
	<-time.After(3 * shortTimeouts.Idle)
	send(t, c, "b")
	if got, err := io.ReadAll(io.LimitReader(response.Body, 8)); err != nil || string(got) != "ab <nil>" {
		t.Errorf("got %q, %v", got, err)
	}
}

// Draining an unread body times out quickly.
func TestDrainTimeout(t *testing.T) {
	for _, duplex := range []bool{false, true} {
		f := open(t, func(w http.ResponseWriter, r *http.Request) {
			if duplex {
				_ = http.NewResponseController(w).EnableFullDuplex()
			}
			hello(w, r)
		}, func(_ *API, s *Shared) { s.Timeouts = shortTimeouts })
		c := dial(t, f, "")
		send(t, c, "POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello")
		if got, err := io.ReadAll(c); err != nil || !strings.Contains(string(got), "hello") {
			t.Errorf("duplex %v: %q, %v", duplex, got, err)
		}
	}
}

// TCP and Unix socket listeners, with and without TLS.
func TestSeveralListeners(t *testing.T) {
	for _, secure := range []bool{false, true} {
		dir := t.TempDir()
		socket := filepath.Join(dir, "api.sock")
		leaveStale(t, socket)
		f := open(t, hello, func(a *API, s *Shared) {
			a.Listen = []string{"/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.2/tcp/0", "/unix" + socket}
			if secure {
				s.Certificate = newCertificate(t, filepath.Join(dir, "tls"), 90*24*time.Hour).load(t)
			}
		})
		if len(f.Addrs()) != 3 {
			t.Fatalf("listens on %v", f.Addrs())
		}
		for i := range f.listeners {
			network, addr := address(f, i)
			transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true,
				DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
					var dialer net.Dialer
					return dialer.DialContext(ctx, network, addr)
				}}
			scheme := map[bool]string{false: "http", true: "https"}[secure]
			host := map[bool]string{false: "127.0.0.1", true: "any.name.example"}[network == "unix"]
			response, err := (&http.Client{Transport: transport}).Get(scheme + "://" + host + "/")
			if err != nil {
				t.Errorf("secure %v, %s: %v", secure, addr, err)
				continue
			}
			if _ = response.Body.Close(); response.StatusCode != http.StatusOK {
				t.Errorf("secure %v, %s: %s", secure, addr, response.Status)
			}
		}
		if info, err := os.Stat(socket); err != nil || info.Mode().Perm()&^socketMode != 0 {
			t.Errorf("the socket: %v, %v", info.Mode(), err)
		}
	}
}

// leaveStale creates a socket file without a listener, as a killed process would.
func leaveStale(t *testing.T, path string) {
	t.Helper()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// A socket in use and a file that is not a socket are not replaced.
func TestSocketInUse(t *testing.T) {
	dir := t.TempDir()
	used := filepath.Join(dir, "used")
	l, err := net.Listen("unix", used)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{used, file} {
		if l, err := ListenUnix(path, socketMode); err == nil {
			t.Errorf("listens on %s", path)
			_ = l.Close()
		}
		if _, err := os.Lstat(path); err != nil {
			t.Error(err)
		}
	}
}

// pair holds the paths of a certificate and its key.
type pair struct{ cert, key string }

func newCertificate(t *testing.T, base string, valid time.Duration) pair {
	t.Helper()
	p := pair{base + ".pem", base + ".key"}
	p.write(t, valid)
	return p
}

func (p pair) write(t *testing.T, valid time.Duration) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	serial, err := rand.Int(rand.Reader, big.NewInt(1<<62))
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: serial, Subject: pkix.Name{CommonName: "peer"},
		NotBefore: time.Now().Add(-100 * 24 * time.Hour), NotAfter: time.Now().Add(valid)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	for path, block := range map[string]*pem.Block{p.cert: {Type: "CERTIFICATE", Bytes: der}, p.key: {Type: "PRIVATE KEY", Bytes: raw}} {
		// Coarse kernel timestamps could give two writes the same mtime.
		if err := errors.Join(os.WriteFile(path, pem.EncodeToMemory(block), 0o600), os.Chtimes(path, time.Time{}, time.Now())); err != nil {
			t.Fatal(err)
		}
	}
}

func (p pair) load(t *testing.T) *Certificate {
	t.Helper()
	c, err := LoadCertificate(p.cert, p.key, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return c
}
