package swarm

import (
	"bytes"
	"crypto/cipher"
	"crypto/subtle"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/davidlazar/go-crypto/salsa20"
	manet "github.com/multiformats/go-multiaddr/net"
)

const (
	nonceBytes = 24
	// helloBytes is the size of what each end sends first: a nonce and the encrypted greeting.
	helloBytes = nonceBytes + len(greeting)
	// A listener that lacks the dialer's key waits this long, and for this much data, before it resets the
	// connection. An immediate reset could discard its own greeting.
	refusalLinger = time.Second
	refusalBytes  = 256
)

// keyOf returns the one of keys with which hello was encrypted, or nil.
func keyOf(hello [helloBytes]byte, keys [][]byte) []byte {
	var plain [len(greeting)]byte
	for _, key := range slices.Backward(keys) {
		salsa20.New((*[32]byte)(key), hello[:nonceBytes]).XORKeyStream(plain[:], hello[nonceBytes:])
		if subtle.ConstantTimeCompare(plain[:], []byte(greeting)) == 1 {
			return key
		}
	}
	return nil
}

// keyedConn lets a connection use any key of a Keyring. libp2p encrypts with the one key that the host
// was opened with, and with LIBP2P_FORCE_PNET it refuses to run without. So keyedConn lies below that layer
// and converts between the two keys. The bytes on the wire are those of any private libp2p network.
//
// A listener answers with the dialer's key if it has it, and otherwise with its current one.
type keyedConn struct {
	manet.Conn
	ring    *Keyring
	fixed   []byte   // libp2p's key
	keys    [][]byte // those of ring when the connection was made
	offered []byte   // the key with which this end dialed; nil if it listens

	detection sync.Once
	remote    []byte // the other end's key; nil if it is not among keys
	foreign   bool   // the other end has greeted with a key that is not among keys
	failure   error  // of the detection
	unread    []byte // what the detection has read and Read has not returned yet

	in, out conversion
}

func (c *keyedConn) detect() {
	c.detection.Do(func() {
		var hello [helloBytes]byte
		if _, c.failure = io.ReadFull(c.Conn, hello[:]); c.failure == nil {
			c.remote, c.unread = keyOf(hello, c.keys), hello[:]
			c.foreign = c.remote == nil
		}
	})
}

// local returns the key of this end. A listener with one key does not wait for the dialer, because
// older versions probe an address without sending anything.
func (c *keyedConn) local() []byte {
	if c.offered != nil {
		return c.offered
	}
	if len(c.keys) > 1 {
		if c.detect(); c.remote != nil {
			return c.remote
		}
	}
	return c.keys[len(c.keys)-1]
}

func (c *keyedConn) Read(p []byte) (n int, err error) {
	switch c.detect(); {
	case c.failure != nil:
		return 0, c.failure
	case !bytes.Equal(c.remote, c.local()):
		if c.offered == nil && c.SetReadDeadline(time.Now().Add(refusalLinger)) == nil {
			_, _ = io.CopyN(io.Discard, c.Conn, refusalBytes)
		}
		return 0, ErrWrongSecret
	case len(c.unread) > 0:
		n = copy(p, c.unread)
		c.unread = c.unread[n:]
	default:
		n, err = c.Conn.Read(p)
	}
	if !bytes.Equal(c.remote, c.fixed) {
		c.in.apply(p[:n], c.remote, c.fixed)
	}
	return n, err
}

func (c *keyedConn) Write(p []byte) (int, error) {
	if key := c.local(); !bytes.Equal(key, c.fixed) {
		p = slices.Clone(p)
		c.out.apply(p, c.fixed, key)
	}
	return c.Conn.Write(p)
}

// conversion re-encrypts one direction of a connection. The nonce at its start stays.
type conversion struct {
	nonce            []byte
	decrypt, encrypt cipher.Stream
}

func (c *conversion) apply(p, from, to []byte) {
	if c.decrypt == nil {
		n := min(len(p), nonceBytes-len(c.nonce))
		if c.nonce, p = append(c.nonce, p[:n]...), p[n:]; len(c.nonce) < nonceBytes {
			return
		}
		c.decrypt, c.encrypt = salsa20.New((*[32]byte)(from), c.nonce), salsa20.New((*[32]byte)(to), c.nonce)
	}
	c.decrypt.XORKeyStream(p, p)
	c.encrypt.XORKeyStream(p, p)
}
