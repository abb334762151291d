package swarm

import (
	"encoding/binary"
	"net"
	"reflect"
	"sync"
)

const (
	recordHeader = 5        // bytes: type, version, length of the rest
	recordBytes  = 16 << 10 // of what one record carries, at most
	manyBytes    = 64 << 10 // that are asked for at a time where much comes
)

// wire is what TLS speaks over. It is behind the swarm's pre-shared key until the
// handshake is over, and then, if both ends agreed on it, is not any more: see
// docs/internals/decisions/trust.md.
//
// It also asks the system for several records at a time, which TLS reads and
// writes one by one.
type wire struct {
	net.Conn          // behind the key
	bare     net.Conn // the same without it; nil: there is none

	// One goroutine reads.
	head   []byte   // of a record of the handshake
	left   int      // bytes of that record that are still to be read
	source net.Conn // nil: the handshake goes on
	buffer []byte   // nil: little has come so far
	unread []byte   // part of buffer

	mu     sync.Mutex // of what follows, and of the order of writes
	sink   net.Conn
	gather bool   // into gathered
	out    []byte // what was gathered
	failed error
}

func newWire(protected net.Conn) *wire {
	return &wire{Conn: protected, bare: belowKey(protected), sink: protected}
}

// belowKey is the connection that libp2p's protector encrypts, or nil. Libp2p has
// no way to ask for it; should it change, connections stay behind the key.
func belowKey(protected net.Conn) net.Conn {
	v := reflect.Indirect(reflect.ValueOf(protected))
	if v.Kind() != reflect.Struct || v.Type().PkgPath() != "github.com/libp2p/go-libp2p/p2p/net/pnet" {
		return nil
	}
	field := v.FieldByName("Conn")
	if !field.IsValid() || !field.CanInterface() {
		return nil
	}
	bare, _ := field.Interface().(net.Conn)
	return bare
}

// begin is called when the handshake is over, before anything else is read or
// written. bare says that the other end leaves the key aside from here on, too.
func (w *wire) begin(bare bool) {
	w.source = w.Conn
	if bare {
		w.source = w.bare
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sink = w.source
}

// Read returns what has come; during the handshake nothing beyond the record that
// it is in, since what follows the last one may be encrypted otherwise.
func (w *wire) Read(p []byte) (int, error) {
	if w.source == nil {
		return w.readRecord(p)
	}
	if len(w.unread) == 0 {
		if w.buffer == nil || len(p) >= len(w.buffer) {
			n, err := w.source.Read(p)
			if w.buffer == nil && n >= recordBytes/2 {
				w.buffer = make([]byte, manyBytes)
			}
			return n, err
		}
		n, err := w.source.Read(w.buffer)
		if n == 0 {
			return 0, err
		}
		w.unread = w.buffer[:n] // an error comes again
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

// Write sends, or keeps for flush.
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

// hold makes writes wait for flush.
func (w *wire) hold() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gather = true
}

// flush sends what was written since hold. After an error nothing more is sent: TLS
// does not know what has arrived.
func (w *wire) flush() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.gather = false; w.failed == nil && len(w.out) > 0 {
		_, w.failed = w.sink.Write(w.out)
	}
	w.out = w.out[:0]
	return w.failed
}
