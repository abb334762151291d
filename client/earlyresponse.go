package client

import (
	"context"
	"net"
	"sync"
	"time"
)

// earlyResponseWait is how long a failed write to the connection waits for the peer's HTTP response.
const earlyResponseWait = 5 * time.Second

type dialer func(ctx context.Context, network, addr string) (net.Conn, error)

// deferWriteErrors wraps dial so that a failed write returns only after the response has been read.
// A peer may reject an upload in progress, and net/http drops the response if a write fails first.
func deferWriteErrors(dial dialer) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &deferredErrorConn{Conn: conn, readDone: make(chan struct{})}, nil
	}
}

type deferredErrorConn struct {
	net.Conn
	once     sync.Once
	readDone chan struct{} // closed when a read fails or the connection is closed
}

func (c *deferredErrorConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		c.once.Do(func() { close(c.readDone) })
	}
	return n, err
}

func (c *deferredErrorConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err != nil {
		timer := time.NewTimer(earlyResponseWait)
		defer timer.Stop()
		select {
		case <-c.readDone:
		case <-timer.C:
		}
	}
	return n, err
}

func (c *deferredErrorConn) Close() error {
	c.once.Do(func() { close(c.readDone) })
	return c.Conn.Close()
}
