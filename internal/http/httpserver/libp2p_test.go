package httpserver

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"io"
	"net/http"
	"net/netip"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p"
	gostream "github.com/libp2p/go-libp2p-gostream"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
)

// Over libp2p an API requires credentials and limits clients by IP address as usual, but needs no
// TLS certificate. Clients without the secret cannot connect.
func TestThroughLibp2p(t *testing.T) {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	secret := bytes.Repeat([]byte{7}, 32)
	from := make(chan string, 1)
	f := open(t, func(w http.ResponseWriter, r *http.Request) {
		from <- iplimit.ClientPrefix(netip.MustParseAddrPort(r.RemoteAddr).Addr()).String()
		_, _ = io.Copy(w, r.Body)
	}, func(a *API, s *Shared) {
		a.Libp2p = Libp2p{Listen: []string{"/ip4/127.0.0.1/tcp/0"}, Key: key, Secret: secret}
		s.Certificate = newCertificate(t, filepath.Join(t.TempDir(), "tls"), 90*day).load(t)
		s.Auth.Set(auth.Config{Users: map[string]string{"ann": "right"}})
	})
	addrs := f.Addrs()
	at, err := peer.AddrInfoFromString(addrs[len(addrs)-1])
	if err != nil || len(addrs) != 2 {
		t.Fatalf("%v: %v", addrs, err)
	}
	connect := func(options ...libp2p.Option) func(password string, body []byte) (int, []byte) {
		h, err := libp2p.New(append(options, libp2p.NoListenAddrs)...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = h.Close() })
		return func(password string, body []byte) (int, []byte) {
			if h.Connect(t.Context(), *at) != nil {
				return 0, nil
			}
			c, err := gostream.Dial(t.Context(), h, at.ID, api.HTTPProtocol)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			r, err := http.NewRequest(http.MethodPost, "http://"+at.ID.String()+"/", bytes.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			r.SetBasicAuth("ann", password)
			if err := r.Write(c); err != nil {
				t.Fatal(err)
			}
			response, err := http.ReadResponse(bufio.NewReader(c), r)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			got, err := io.ReadAll(response.Body)
			if err != nil {
				t.Fatal(err)
			}
			return response.StatusCode, got
		}
	}
	ask := connect(libp2p.PrivateNetwork(secret))
	if code, _ := ask("wrong", nil); code != http.StatusUnauthorized {
		t.Errorf("with a wrong password: %d", code)
	}
	sent := bytes.Repeat([]byte("some bytes "), 10_000)
	if code, got := ask("right", sent); code != http.StatusOK || !bytes.Equal(got, sent) {
		t.Errorf("with the right one: %d, %d bytes", code, len(got))
	}
	if client := <-from; client != "127.0.0.1/32" {
		t.Errorf("the client is %s", client)
	}
	if code, _ := connect()("right", nil); code != 0 {
		t.Errorf("without the secret: %d", code)
	}
}

// An address in use is an error, even if another libp2p address works.
func TestLibp2pAddressInUse(t *testing.T) {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	l := Libp2p{Listen: []string{"/ip4/127.0.0.1/tcp/0"}, Key: key}
	taken, err := l.open(Limits{}.orDefaults())
	if err != nil {
		t.Fatal(err)
	}
	defer taken.host.Close()
	l.Listen = []string{"/ip4/127.0.0.1/tcp/0", taken.host.Network().ListenAddresses()[0].String()}
	if second, err := l.open(Limits{}.orDefaults()); err == nil {
		t.Error("listens where another does")
		_ = second.host.Close()
	}
}
