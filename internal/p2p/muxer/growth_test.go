package muxer

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
)

// A stream goes on after its window has stopped growing, whether the largest size or the budget stopped it.
func TestLongTransferWithAnyMemoryLimit(t *testing.T) {
	limits := []int64{256 << 20, 512<<20 + 2048, 1 << 30 / 10 * 9, 1 << 30, 3 << 29, 2 << 30 / 10 * 9, 2<<30 - 2048, math.MaxInt64}
	for _, limit := range limits {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const size = 64 << 20
				multiplexer := newBounded(initialWindow(limit), limit/32)
				from, to := distantStream(t, multiplexer)
				go func() {
					block := make([]byte, 1<<20)
					for range size / len(block) {
						_, _ = from.Write(block) // the reader notices what is missing
					}
				}()
				_ = to.SetReadDeadline(time.Now().Add(time.Minute))
				random, buffer := rand.New(rand.NewPCG(1, uint64(limit))), make([]byte, 64<<10)
				for read := 0; read < size; {
					n, err := to.Read(buffer[:1+random.IntN(len(buffer))])
					if read += n; err != nil {
						t.Fatalf("after %d of %d bytes: %v", read, size, err)
					}
				}
				window := int64(initialWindow(limit)) + multiplexer.windows.Used()
				if window < 8<<20 || window > 16<<20 {
					t.Errorf("the window has grown to %d bytes, want 8 to 16 MiB", window)
				}
			})
		})
	}
}

// distantStream returns the ends of a stream whose receiver replies after 80 ms.
func distantStream(t *testing.T, multiplexer network.Multiplexer) (from, to network.MuxedStream) {
	t.Helper()
	here, there := net.Pipe()
	client, err := multiplexer.NewConn(here, false, &network.NullScope{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	server, err := multiplexer.NewConn(lateWriter{there, t.Context().Done()}, true, &network.NullScope{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	if from, err = client.OpenStream(t.Context()); err != nil {
		t.Fatal(err)
	}
	if to, err = server.AcceptStream(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second) // a window grows only once the round trip is measured
	return from, to
}

type lateWriter struct {
	net.Conn
	ended <-chan struct{}
}

func (w lateWriter) Write(data []byte) (int, error) {
	select {
	case <-time.After(80 * time.Millisecond):
		return w.Conn.Write(data)
	case <-w.ended:
		return 0, io.ErrClosedPipe
	}
}
