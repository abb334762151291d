package consensus

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// slowLayer connects a transport to itself, at a limited rate.
type slowLayer struct {
	bytesPerSecond int
	accepted       chan net.Conn
}

func (l slowLayer) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	here, there := net.Pipe()
	l.accepted <- slowConn{there, l.bytesPerSecond}
	return here, nil
}

func (l slowLayer) Accept() (net.Conn, error) {
	if conn, open := <-l.accepted; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l slowLayer) Close() error { close(l.accepted); return nil }
func (slowLayer) Addr() net.Addr { return &net.UnixAddr{} }

type slowConn struct {
	net.Conn
	bytesPerSecond int
}

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	<-time.After(time.Duration(n) * time.Second / time.Duration(c.bytesPerSecond))
	return n, err
}

func TestEntriesCrossASlowLink(t *testing.T) {
	for name, test := range map[string]struct {
		entries, entryBytes, bytesPerSecond int
		failsAfter                          time.Duration
	}{
		"small entries":       {maxAppendEntries, 600, 8 << 10, 0},
		"large entries":       {maxAppendEntries, 128 << 10, 256 << 10, 0},
		"a stalled message":   {maxAppendEntries, 600, 1, 10 * time.Second},
		"a stalled heartbeat": {0, 0, 1, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transport := fenceTransport(NewTransport(TransportConfig{Layer: slowLayer{test.bytesPerSecond, make(chan net.Conn)}}))
				defer func() { _ = transport.Close(); <-time.After(24 * time.Hour) }() // for the last read
				go func() {
					select {
					case rpc := <-transport.Consumer():
						rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
					case <-t.Context().Done():
					}
				}()
				request, began := &raft.AppendEntriesRequest{Term: 1}, time.Now()
				for range test.entries {
					request.Entries = append(request.Entries, &raft.Log{Data: make([]byte, test.entryBytes)})
				}
				err := transport.AppendEntries("follower", "follower", request, new(raft.AppendEntriesResponse))
				if took := time.Since(began); (err == nil) != (test.failsAfter == 0) || err != nil && took != test.failsAfter {
					t.Errorf("after %s: %v", took, err)
				}
			})
		})
	}
}
