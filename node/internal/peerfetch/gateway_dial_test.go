package peerfetch

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/miekg/dns"

	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
)

// resolving returns a resolver that gives gateway.test one address, and its subdomains another.
func resolving(t *testing.T, host, subdomains string) *net.Resolver {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	server := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply, question, address := new(dns.Msg).SetReply(query), query.Question[0], subdomains
		if question.Name == "gateway.test." {
			address = host
		}
		if reply.Authoritative = true; question.Qtype == dns.TypeA {
			reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.ParseIP(address)}}
		}
		_ = w.WriteMsg(reply) // the lookup then fails
	})}
	go func() { ended <- server.ActivateAndServe() }()
	t.Cleanup(func() { conn.Close(); <-ended })
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", conn.LocalAddr().String())
	}}
}

// serveAt returns the port of a server, and skips the test if the machine lacks the address.
func serveAt(t *testing.T, address string, handler http.HandlerFunc) string {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Skip(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	_, port, _ := net.SplitHostPort(listener.Addr().String()) // it is valid
	return port
}

func TestRedirectToAPrivateAddress(t *testing.T) {
	block := merkledag.NewRawNode([]byte("block"))
	port := serveAt(t, "127.0.0.1:0", func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Host, "gateway.test") {
			http.Redirect(w, r, "http://"+block.Cid().String()+".ipfs."+r.Host+"/", http.StatusFound)
		} else {
			_, _ = w.Write(block.RawData()) // the client checks it
		}
	})
	var reached atomic.Bool
	serveAt(t, "127.0.0.2:"+port, func(http.ResponseWriter, *http.Request) { reached.Store(true) })
	for subdomains, followed := range map[string]bool{"127.0.0.1": true, "127.0.0.2": false} {
		g := NewGateways(sourcegateway.List{"http://gateway.test:" + port}, slog.New(slog.DiscardHandler))
		g.client.Transport.(*http.Transport).Proxy, g.dialer.Resolver = nil, resolving(t, "127.0.0.1", subdomains)
		_, err := g.listed()[0].block(t.Context(), "", block.Cid())
		if g.Close(); reached.Load() || followed != (err == nil) || !followed && !strings.Contains(describe(err).text, "redirects to a private address") {
			t.Errorf("%s: %v; the other server was reached: %t", subdomains, err, reached.Load())
		}
	}
}
