package sim

import (
	"context"
	"net"
	"sync"
	"syscall"
)

// ports holds the listeners of a process by the names of daemon.Seams.Listen.
type ports struct{ byName sync.Map }

// listenFunc returns the seam that opens the listeners, or nil if the peers serve no HTTP.
func (i *process) listenFunc() func(string) net.Listener {
	if !i.peer.world.options.HTTP {
		return nil
	}
	return func(name string) net.Listener {
		l := &pipeListener{waiting: make(chan net.Conn), closed: make(chan struct{})}
		i.ports.byName.Store(name, l)
		return l
	}
}

// Dial connects to one of the peer's listeners. The faults of the network do not affect clients.
func (p *Peer) Dial(ctx context.Context, name string) (net.Conn, error) {
	proc := p.proc.Load()
	if proc == nil {
		return nil, connectionRefused()
	}
	found, listens := proc.ports.byName.Load(name)
	if !listens {
		return nil, connectionRefused()
	}
	l := found.(*pipeListener)
	ours, theirs := net.Pipe()
	select {
	case l.waiting <- loopbackConn{theirs}:
		return &clientConn{Conn: ours, proc: proc, forget: proc.onKill(func() { _ = ours.Close() })}, nil
	case <-l.closed:
		return nil, connectionRefused()
	case <-proc.dead:
		return nil, connectionRefused()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func connectionRefused() error {
	return &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

// clientConn delivers nothing after a crash, because the old process keeps running on a discarded disk.
type clientConn struct {
	net.Conn
	proc   *process
	forget func() bool
}

func (c *clientConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.proc.crashed() {
		return 0, &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
	}
	return n, err
}

func (c *clientConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// loopbackConn has the addresses that the limits of a server expect.
type loopbackConn struct{ net.Conn }

func loopback() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

func (loopbackConn) LocalAddr() net.Addr  { return loopback() }
func (loopbackConn) RemoteAddr() net.Addr { return loopback() }

type pipeListener struct {
	waiting chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.waiting:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (*pipeListener) Addr() net.Addr { return loopback() }
