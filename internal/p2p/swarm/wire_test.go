package swarm

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"syscall"
	"testing"

	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/net/pnet"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
)

// tap records what is written to a connection.
type tap struct {
	net.Conn
	mu    sync.Mutex
	wrote []byte
}

func (c *tap) Write(p []byte) (int, error) {
	c.mu.Lock()
	c.wrote = append(c.wrote, p...)
	c.mu.Unlock()
	return c.Conn.Write(p)
}

// older hides the pre-shared key layer, so that a peer behaves like an older version.
type older struct{ net.Conn }

// secured secures one end of a swarm connection.
func secured(t testing.TB, secret []byte, raw net.Conn, old, dials bool) (sec.SecureConn, error) {
	protected, err := pnet.NewProtectedConn(secret, raw)
	if err != nil {
		return nil, err
	}
	if old {
		protected = older{protected}
	}
	transport, err := newTimelessTLS(libp2ptls.ID, newKey(t), []upgrader.StreamMuxer{{ID: yamux.ID, Muxer: yamux.DefaultTransport}})
	if err != nil {
		return nil, err
	}
	if dials {
		return transport.SecureOutbound(t.Context(), protected, "")
	}
	return transport.SecureInbound(t.Context(), protected, "")
}

// connected returns the dialing end of a connection, and a channel with the error of serve on the other
// end.
func connected(t testing.TB, oldHere, oldThere bool, serve func(sec.SecureConn) error) (conn sec.SecureConn, spied *tap, there <-chan error) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	secret, ended := newSecret(), make(chan error, 1)
	go func() {
		raw, err := listener.Accept()
		if err != nil {
			ended <- err
			return
		}
		conn, err := secured(t, secret, raw, oldThere, false)
		if err == nil {
			err = serve(conn)
			_ = conn.Close() // the other end may be gone
		}
		ended <- err
	}()
	raw, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	spied = &tap{Conn: raw}
	if _, measured := t.(*testing.B); !measured {
		raw = spied
	}
	if conn, err = secured(t, secret, raw, oldHere, true); err != nil {
		t.Fatal(err)
	}
	return conn, spied, ended
}

// Data arrives whichever sides can drop the pre-shared key, and is encrypted only once if both can.
func TestPreSharedKeyIsDropped(t *testing.T) {
	for _, test := range []struct {
		name              string
		oldHere, oldThere bool
	}{{"both can", false, false}, {"the one that dials is older", true, false}, {"the one that is dialled is older", false, true}} {
		t.Run(test.name, func(t *testing.T) {
			conn, spied, there := connected(t, test.oldHere, test.oldThere, func(conn sec.SecureConn) error {
				_, err := io.Copy(conn, conn) // echo
				return err
			})
			if state := conn.ConnState(); state.StreamMultiplexer != yamux.ID {
				t.Errorf("agreed on %+v", state)
			}
			r := rand.New(rand.NewPCG(1, 2))
			sent := make([]byte, 1<<20)
			for i := range sent {
				sent[i] = byte(r.Uint32())
			}
			wrote := make(chan error, 1)
			go func() {
				for left := sent; len(left) > 0; {
					n := min(len(left), 1+r.IntN(100_000))
					if _, err := conn.Write(left[:n]); err != nil {
						wrote <- err
						return
					}
					left = left[n:]
				}
				wrote <- nil
			}()
			got := make([]byte, len(sent))
			if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, sent) {
				t.Fatalf("what comes back is another, %v", err)
			}
			if err := errors.Join(<-wrote, conn.Close(), <-there); err != nil {
				t.Error(err)
			}
			if bytes.Contains(spied.wrote, []byte(barePrefix)) {
				t.Error("the handshake can be seen")
			}
			// Count visible TLS record headers.
			plain := bytes.Count(spied.wrote, []byte{23, 3, 3, 0x40, 0x11}) // of a full-size record
			if both := !test.oldHere && !test.oldThere; both != (plain > 10) {
				t.Errorf("%d records can be told from one another", plain)
			}
		})
	}
}

// BenchmarkWire sends 64 KiB writes with and without the pre-shared key.
func BenchmarkWire(b *testing.B) {
	for _, old := range []bool{true, false} {
		b.Run(map[bool]string{true: "key", false: "bare"}[old], func(b *testing.B) {
			conn, _, there := connected(b, old, old, func(conn sec.SecureConn) error {
				_, err := io.Copy(io.Discard, conn)
				return err
			})
			data := make([]byte, 64<<10)
			b.SetBytes(int64(len(data)))
			begin := processorTime()
			for b.Loop() {
				if _, err := conn.Write(data); err != nil {
					b.Fatal(err)
				}
			}
			if err := errors.Join(conn.Close(), <-there); err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(processorTime()-begin)/float64(b.N), "cpu-ns/op")
		})
	}
}

// processorTime returns the CPU time of the process in nanoseconds.
func processorTime() int64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return u.Utime.Nano() + u.Stime.Nano()
}
