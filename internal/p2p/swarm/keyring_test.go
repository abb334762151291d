package swarm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/pnet"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
)

type keyedHost struct {
	host.Host
	keys  *Keyring
	trust *Trust
}

// openKeyed opens a host that started with the first key and has received the others.
func openKeyed(t *testing.T, keys ...[]byte) keyedHost {
	t.Helper()
	ring, gater := NewKeyring(keys...), NewGater()
	h, err := Open(Config{Key: newKey(t), Secret: keys[0], Keys: ring, Gater: gater, Listen: []string{"/ip4/127.0.0.1/tcp/0"},
		Connections: 64, Urgent: urgentProtocol})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	trust := NewTrust(h.ID(), record{}, nil, func(peer.ID) netip.Prefix { return netip.Prefix{} })
	gater.SetTrust(trust)
	serveNames(h)
	return keyedHost{h, ring, trust}
}

func (h keyedHost) admit(member host.Host) {
	h.trust.Follow(func() []peer.ID { return []peer.ID{member.ID()} })
}

func reaches(t *testing.T, from, to host.Host) bool {
	if from.Connect(t.Context(), peer.AddrInfo{ID: to.ID(), Addrs: to.Addrs()}) != nil {
		return false
	}
	s, err := from.NewStream(t.Context(), to.ID(), api.RPCProtocol)
	if err == nil {
		_, err = s.Read(make([]byte, 1))
	}
	return err == nil
}

func TestMembersConnectAcrossRotations(t *testing.T) {
	keys := [][]byte{newSecret(), newSecret(), newSecret()}
	for dialer := range keys {
		for listener := range keys {
			t.Run(fmt.Sprintf("%d dials %d", dialer, listener), func(t *testing.T) {
				a, b := openKeyed(t, keys[:dialer+1]...), openKeyed(t, keys[:listener+1]...)
				a.admit(b)
				b.admit(a)
				if id, err := identify(t.Context(), a, b.Addrs()[0]); id != b.ID() {
					t.Errorf("identified %s: %v", id, err)
				}
				openStream(t, a, b, urgentProtocol)
				if _, transfer := openStream(t, a, b, api.BlocksProtocol); !transfer {
					t.Error("there is no transfer connection")
				}
			})
		}
	}
}

func TestRetiredKeyAdmitsNoGuest(t *testing.T) {
	old, current := newSecret(), newSecret()
	h, member := openKeyed(t, old), openKeyed(t, old)
	h.admit(member)
	ofGuest, _ := openStream(t, openHost(t, old), h, api.RPCProtocol)
	openStream(t, member, h, api.RPCProtocol)
	h.keys.Set([][]byte{old, current})
	CloseGuests(h.Host, h.trust)
	if _, err := ofGuest.Read(make([]byte, 1)); err == nil || len(h.Network().ConnsToPeer(member.ID())) != 1 {
		t.Errorf("after the rotation the guest reads with %v, and the peers are %v", err, h.Network().Peers())
	}
	if reaches(t, openHost(t, old), h) || reaches(t, h, openKeyed(t, old)) {
		t.Error("a guest with the retired key is connected")
	}
	if !reaches(t, openHost(t, current), h) {
		t.Error("a guest with the current key is refused")
	}
	at := h.Addrs()[0]
	if _, err := Identify(t.Context(), openHost(t, old), old, at); !errors.Is(err, ErrWrongSecret) {
		t.Errorf("a new peer with the retired key is told %v", err)
	}
	if !HasKey(t.Context(), at, old) || !HasKey(t.Context(), at, current) || HasKey(t.Context(), at, newSecret()) {
		t.Error("HasKey does not match the keyring")
	}
}

// Older versions probe an address by reading only.
func TestListenerWithOneKeyGreetsFirst(t *testing.T) {
	key := newSecret()
	conn, err := manet.Dial(openKeyed(t, key).Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var hello [helloBytes]byte
	if _, err := io.ReadFull(conn, hello[:]); err != nil || keyOf(hello, [][]byte{key}) == nil {
		t.Errorf("received %x, %v", hello, err)
	}
}

// A listener with several keys waits for each dialer's greeting.
func TestSilentDialerDelaysNobody(t *testing.T) {
	current := newSecret()
	h := openKeyed(t, newSecret(), current)
	slow, err := manet.Dial(h.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	if !reaches(t, openHost(t, current), h) {
		t.Error("another dialer is refused")
	}
	protected, _ := pnet.NewProtectedConn(current, slow)
	for part := range slices.Chunk([]byte(greeting), 1) {
		_, _ = protected.Write(part) // the read fails too
	}
	answer := make([]byte, len(greeting))
	if _, err := io.ReadFull(protected, answer); err != nil || string(answer) != greeting {
		t.Errorf("the slow dialer received %q, %v", answer, err)
	}
}

// After the handshake, data must not pay for the conversion between keys.
func TestTLSBypassesKeyedConn(t *testing.T) {
	raw := new(struct{ manet.Conn })
	protected, _ := pnet.NewProtectedConn(newSecret(), &keyedConn{Conn: raw})
	if bare := unwrapPSK(protected); bare != net.Conn(raw) {
		t.Errorf("TLS would continue on %T", bare)
	}
}

// buffered is a connection that reads what was written to it.
type buffered struct {
	net.Conn
	data bytes.Buffer
}

func (b *buffered) Read(p []byte) (int, error)  { return b.data.Read(p) }
func (b *buffered) Write(p []byte) (int, error) { return b.data.Write(p) }

// libp2p reads what was converted, however the bytes were split.
func FuzzConversion(f *testing.F) {
	for _, size := range []uint8{0, 22, 23, 24, 200} {
		f.Add(bytes.Repeat([]byte("data"), 2000), size)
	}
	from, to := newSecret(), newSecret()
	f.Fuzz(func(t *testing.T, data []byte, size uint8) {
		var link buffered
		sender, _ := pnet.NewProtectedConn(from, &link)
		receiver, _ := pnet.NewProtectedConn(to, &link)
		_, _ = sender.Write(data)
		var c conversion
		for part := range slices.Chunk(link.data.Bytes(), int(size)+1) {
			c.apply(part, from, to)
		}
		if got, err := io.ReadAll(receiver); err != nil || !bytes.Equal(got, data) {
			t.Errorf("received %d other bytes, %v", len(got), err)
		}
	})
}

// Some peers were rolled back past a rotation and have rotated again.
func TestForkedKeyringsConnectOnlyMembers(t *testing.T) {
	first := newSecret()
	for _, lists := range []struct{ dialer, listener bool }{{true, true}, {true, false}, {false, true}} {
		a, b := openKeyed(t, first, newSecret()), openKeyed(t, first, newSecret())
		if lists.dialer {
			a.admit(b)
		}
		if lists.listener {
			b.admit(a)
		}
		if got := reaches(t, a, b); got != (lists.dialer && lists.listener) {
			t.Errorf("who lists the other: %+v; connected: %t", lists, got)
		}
	}
}
