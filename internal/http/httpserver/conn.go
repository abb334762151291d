package httpserver

import (
	"bufio"
	"container/list"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
)

const (
	// writeChunk is the most bytes written at a time; the idle timeout applies to each such write.
	writeChunk = 64 << 10
	// minProgress is how many bytes the client must receive for a blocked write to get more time. The
	// kernel may buffer megabytes and unblocks the write only after much of that has drained.
	minProgress = 4 << 10
	// After bufferAfter bytes, a connection is read through a buffer of readBufferSize. net/http, TLS
	// and multipart read 4 to 16 KiB at a time, and those system calls would be a tenth of the cost of an add.
	bufferAfter    = 1 << 20
	readBufferSize = 128 << 10
)

// conn is a connection accepted by a limitListener. Its writes time out when the client stops
// reading. Read deadlines are left to the server and the handlers, which know what they are waiting for.
type conn struct {
	net.Conn
	listener *limitListener
	from     netip.Prefix
	order    forwarded.HeaderOrder
	memory   idleCharge

	// Used only by the reading goroutine.
	bytesRead int           // counted until buffered is set
	buffered  *bufio.Reader // nil until bufferAfter bytes have been read

	// Guarded by listener.mu.
	admitted                 bool
	idleEntry, addrIdleEntry *list.Element // entries in the idle lists; nil while a request runs

	mu              sync.Mutex
	writeDeadline   time.Time // set by the server; zero if none
	extendedAt      time.Time // when the idle deadline for writes was last extended
	drainDeadline   time.Time // replaces "no read deadline" while an unread body is drained
	drainFailed     bool      // draining timed out, so the connection cannot be reused
	hasReadDeadline bool      // a read deadline is set
	started         bool      // the first request is being awaited or has arrived
}

// SetLinger calls SetLinger on the underlying connection, if it has that method.
func (c *conn) SetLinger(sec int) error {
	if lingering, ok := c.Conn.(interface{ SetLinger(sec int) error }); ok {
		return lingering.SetLinger(sec)
	}
	return nil
}

// Write fails if the client receives nothing for the idle timeout.
func (c *conn) Write(p []byte) (int, error) {
	written := 0
	for {
		chunk := p[written:min(len(p), written+writeChunk)]
		n, err := c.writeWithTimeout(chunk)
		written += n
		if err != nil || written == len(p) {
			return written, err
		}
	}
}

// writeWithTimeout writes chunk with a deadline of half the idle timeout, and extends it for as
// long as the kernel's send queue keeps draining.
func (c *conn) writeWithTimeout(chunk []byte) (int, error) {
	written, waiting := 0, -1
	for {
		if err := c.extendWriteDeadline(waiting >= 0); err != nil {
			return written, err
		}
		n, err := c.Conn.Write(chunk[written:])
		written += n
		if err == nil || !errors.Is(err, os.ErrDeadlineExceeded) || c.hasWriteDeadline() {
			return written, err
		}
		left, known := sendQueueLen(c.Conn)
		progress := left <= waiting+n-minProgress
		if !known {
			progress = n > 0
		}
		if waiting >= 0 && !progress {
			return written, err
		}
		waiting = left
	}
}

// extendWriteDeadline moves the idle deadline forward. Unless force is set, it skips that if it did
// so very recently.
func (c *conn) extendWriteDeadline(force bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.writeDeadline.IsZero() {
		return nil
	}
	at := time.Now()
	if !force && at.Sub(c.extendedAt) < c.listener.idleTimeout/16 {
		return nil
	}
	c.extendedAt = at
	return c.Conn.SetWriteDeadline(at.Add(c.listener.idleTimeout / 2))
}

// hasWriteDeadline reports whether the server has set its own write deadline.
func (c *conn) hasWriteDeadline() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.writeDeadline.IsZero()
}

// SetWriteDeadline sets the server's deadline, which overrides the idle timeout.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeDeadline = t
	if t.IsZero() {
		c.extendedAt = time.Time{} // the next write sets the idle deadline
		return nil
	}
	return c.Conn.SetWriteDeadline(t)
}

// SetReadDeadline sets the read deadline. While a body is being drained, the zero time means the
// drain deadline.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.IsZero() {
		t = c.drainDeadline
	}
	c.hasReadDeadline = !t.IsZero()
	return c.Conn.SetReadDeadline(t)
}

// SetDeadline sets the read and write deadlines.
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// beginDrain limits the time that the server spends discarding a body that the handler did not read.
func (c *conn) beginDrain(by time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drainDeadline = by
	return c.Conn.SetReadDeadline(by)
}

// endDrain clears the drain deadline, and closes the connection if the drain timed out.
func (c *conn) endDrain() {
	c.mu.Lock()
	c.drainDeadline = time.Time{}
	broken := c.drainFailed
	c.mu.Unlock()
	if broken {
		_ = c.Close()
	}
}

// awaitFirstRequest reports whether this read waits for the connection's first request, and if so
// applies the keep-alive timeout instead of the header timeout. Go's client opens spare
// connections, and a request fails if it is sent on one just as the header timeout closes it.
func (c *conn) awaitFirstRequest() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Rule out reads for a TLS handshake, which also has a write deadline, and for HTTP/2, which has no
	// read deadline.
	if c.started || !c.hasReadDeadline || !c.writeDeadline.IsZero() {
		return false
	}
	c.started = true
	return c.Conn.SetReadDeadline(time.Now().Add(idleTimeout)) == nil
}

// setStarted records whether a request has arrived. The first one may arrive with the end of the TLS
// handshake, so that no read waited for it.
func (c *conn) setStarted(started bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.started = started
}

// Read reads from the connection. It also sets the deadlines of the first request, and records a
// timeout while an unread body is being discarded.
func (c *conn) Read(p []byte) (int, error) {
	first := c.awaitFirstRequest()
	n, err := c.read(p)
	c.memory.received(p[:n])
	if c.inLargeHeader() {
		c.listener.parsers.Yield()
	}
	c.order.Observe(p[:n])
	if first && err == nil {
		err = c.Conn.SetReadDeadline(time.Now().Add(readHeaderTimeout)) // for the rest of the header
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.mu.Lock()
		c.drainFailed = c.drainFailed || !c.drainDeadline.IsZero() && !time.Now().Before(c.drainDeadline)
		c.mu.Unlock()
	}
	return n, err
}

func (c *conn) read(p []byte) (int, error) {
	if c.buffered != nil && c.buffered.Buffered() == 0 && c.memory.isIdle() {
		c.buffered, c.bytesRead = nil, 0
	}
	if c.buffered != nil {
		return c.buffered.Read(p)
	}
	n, err := c.Conn.Read(p)
	if c.bytesRead += n; c.bytesRead >= bufferAfter {
		c.buffered = bufio.NewReaderSize(c.Conn, readBufferSize)
	}
	return n, err
}

func (c *conn) inLargeHeader() bool {
	c.memory.mu.Lock()
	defer c.memory.mu.Unlock()
	return c.memory.estimate > largeCharge
}

// CloseWrite half-closes the connection, so that the server's final response is not lost to a reset.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// Close closes the connection and releases its slot in the listener.
func (c *conn) Close() error {
	c.listener.mu.Lock()
	c.listener.release(c)
	c.listener.mu.Unlock()
	c.memory.to.end(&c.memory.charge)
	return c.Conn.Close()
}
