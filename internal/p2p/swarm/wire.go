package swarm

import (
	"encoding/binary"
	"net"
	"reflect"
	"sync"
)

const (
	recordHeader   = 5        // type, version and length
	recordBytes    = 16 << 10 // maximum payload of a TLS record
	readBufferSize = 64 << 10 // used once a connection carries bulk data
)

// wire is the connection under TLS. It uses the swarm's pre-shared key during the handshake and, if
// both sides agree, drops it afterwards (docs/internals/decisions/trust.md). It also batches TLS
// records into fewer system calls.
type wire struct {
	net.Conn          // encrypted with the pre-shared key
	bare     net.Conn // the underlying connection, if accessible

	// Owned by the reading goroutine.
	head   []byte   // header of the current handshake record
	left   int      // unread bytes of that record
	source net.Conn // nil during the handshake
	buffer []byte   // nil until bulk data arrives
	unread []byte   // the part of buffer that Read has not returned yet

	mu     sync.Mutex // guards the following fields and orders writes
	sink   net.Conn
	gather bool   // append writes to out
	out    []byte // pending until flush
	failed error
}

func newWire(protected net.Conn) *wire {
	return &wire{Conn: protected, bare: unwrapPSK(protected), sink: protected}
}

// unwrapPSK returns the connection under libp2p's pre-shared key encryption, or nil. libp2p has no
// accessor for it; if its internals change, connections simply stay encrypted twice.
func unwrapPSK(protected net.Conn) net.Conn {
	v := reflect.Indirect(reflect.ValueOf(protected))
	if v.Kind() != reflect.Struct || v.Type().PkgPath() != "github.com/libp2p/go-libp2p/p2p/net/pnet" {
		return nil
	}
	field := v.FieldByName("Conn")
	if !field.IsValid() || !field.CanInterface() {
		return nil
	}
	bare, _ := field.Interface().(net.Conn)
	if keyed, ok := bare.(*keyedConn); ok {
		return keyed.Conn
	}
	return bare
}

// begin must be called right after the handshake. bare means that both sides drop the pre-shared key.
func (w *wire) begin(bare bool) {
	w.source = w.Conn
	if bare {
		w.source = w.bare
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sink = w.source
}

// Read does not read past the current record during the handshake, because the data after the last
// one may be encrypted differently.
func (w *wire) Read(p []byte) (int, error) {
	if w.source == nil {
		return w.readRecord(p)
	}
	if len(w.unread) == 0 {
		if w.buffer == nil || len(p) >= len(w.buffer) {
			n, err := w.source.Read(p)
			if w.buffer == nil && n >= recordBytes/2 {
				w.buffer = make([]byte, readBufferSize)
			}
			return n, err
		}
		n, err := w.source.Read(w.buffer)
		if n == 0 {
			return 0, err
		}
		w.unread = w.buffer[:n] // the next Read repeats any error
	}
	n := copy(p, w.unread)
	w.unread = w.unread[n:]
	return n, nil
}

func (w *wire) readRecord(p []byte) (int, error) {
	if w.left > 0 {
		n, err := w.Conn.Read(p[:min(len(p), w.left)])
		w.left -= n
		return n, err
	}
	n, err := w.Conn.Read(p[:min(len(p), recordHeader-len(w.head))])
	if w.head = append(w.head, p[:n]...); len(w.head) == recordHeader {
		w.left, w.head = int(binary.BigEndian.Uint16(w.head[recordHeader-2:])), w.head[:0]
	}
	return n, err
}

func (w *wire) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failed != nil {
		return 0, w.failed
	}
	if w.gather {
		w.out = append(w.out, p...)
		return len(p), nil
	}
	return w.sink.Write(p)
}

// hold buffers writes until flush.
func (w *wire) hold() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gather = true
}

// flush sends the buffered writes. An error is permanent, because TLS cannot know what arrived.
func (w *wire) flush() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.gather = false; w.failed == nil && len(w.out) > 0 {
		_, w.failed = w.sink.Write(w.out)
	}
	w.out = w.out[:0]
	return w.failed
}
