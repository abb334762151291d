package libp2ptransport

import (
	"errors"
	"fmt"
	"net"

	"github.com/ugorji/go/codec"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/msgpack"
)

// messageLimits bounds the nesting depth and the decoded size of one Raft message. A full batch of
// maximum-size log entries fits comfortably.
var messageLimits = msgpack.Limits{Depth: 16, Cost: 128 << 20}

const (
	// installSnapshot is Raft's RPC type for the only request that is followed by raw bytes.
	installSnapshot   = 2
	maxSnapshotHeader = 1 << 20
)

var (
	errNotMember      = errors.New("the peer is no longer a member")
	errSnapshotHeader = errors.New("invalid snapshot request header")
)

// guardedConn fails before passing on a message that exceeds messageLimits. Raft's decoder has no
// limits of its own, so even a member could crash the process.
type guardedConn struct {
	net.Conn
	scanner *msgpack.Scanner
	failed  error
	// The remaining fields are for inbound connections, where each message follows an RPC type byte and
	// the remote peer must still be allowed.
	inbound   bool
	allowed   func() bool
	rpcType   byte
	inMessage bool   // the type byte has been read
	head      []byte // the snapshot request read so far
	raw       int64  // remaining raw snapshot bytes
}

func guardInbound(conn net.Conn, allowed func() bool) net.Conn {
	return &guardedConn{Conn: conn, scanner: msgpack.NewScanner(messageLimits), inbound: true, allowed: allowed}
}

func guardOutbound(conn net.Conn) net.Conn {
	return &guardedConn{Conn: conn, scanner: msgpack.NewScanner(messageLimits)}
}

// Reset aborts the stream.
func (c *guardedConn) Reset() error {
	if stream, ok := c.Conn.(interface{ Reset() error }); ok {
		return stream.Reset()
	}
	return c.Close()
}

// Read returns the received data up to the first rejected byte.
func (c *guardedConn) Read(p []byte) (int, error) {
	if c.failed != nil {
		return 0, c.failed
	}
	n, err := c.Conn.Read(p)
	valid, refused := c.check(p[:n])
	if refused != nil {
		c.failed = fmt.Errorf("raft connection with peer %s: %w", c.RemoteAddr(), refused)
		if valid == 0 {
			return 0, c.failed
		}
		return valid, nil
	}
	return n, err
}

func (c *guardedConn) check(data []byte) (valid int, err error) {
	for valid < len(data) {
		if c.raw > 0 {
			n := min(c.raw, int64(len(data)-valid))
			c.raw -= n
			valid += int(n)
			continue
		}
		if c.inbound && !c.inMessage {
			if !c.allowed() {
				return valid, errNotMember
			}
			c.rpcType, c.inMessage = data[valid], true
			valid++
			continue
		}
		n, ended, err := c.scanner.Next(data[valid:])
		if err != nil {
			return valid + n, err
		}
		if c.inbound && c.rpcType == installSnapshot {
			if c.head = append(c.head, data[valid:valid+n]...); len(c.head) > maxSnapshotHeader {
				return valid, errSnapshotHeader
			}
		}
		valid += n
		if !ended || !c.inbound {
			continue
		}
		c.inMessage = false
		if c.rpcType == installSnapshot {
			var head struct{ Size int64 }
			if err := codec.NewDecoderBytes(c.head, new(codec.MsgpackHandle)).Decode(&head); err != nil || head.Size < 0 {
				return valid, errSnapshotHeader
			}
			c.raw, c.head = head.Size, nil
		}
	}
	return valid, nil
}
