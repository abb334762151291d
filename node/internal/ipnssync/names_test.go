package ipnssync

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/routing/offline"
	ds "github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	p2pprotocol "github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/routing"
)

// loneHost is connected to no member.
type (
	loneHost struct{ host.Host }
	noPeers  struct{ network.Network }
)

func (loneHost) SetStreamHandler(p2pprotocol.ID, network.StreamHandler) {}
func (loneHost) Network() network.Network                               { return noPeers{} }
func (noPeers) Peers() []peer.ID                                        { return nil }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// A node that has missed updates renews and continues the newest record, by the cluster's clock.
func TestStaleKeyHolder(t *testing.T) { synctest.Test(t, staleKeyHolder) }

func staleKeyHolder(t *testing.T) {
	const behind = 72 * time.Hour
	ctx, dht := t.Context(), offline.NewOfflineRouter(dssync.MutexWrap(ds.NewMapDatastore()), ipns.Validator{})
	key, _, _ := crypto.GenerateEd25519Key(nil) // cannot fail
	at := string(ipns.NameFromPeer(must(peer.IDFromPrivateKey(key))).RoutingKey())
	newNode := func() Publisher {
		store := dssync.MutexWrap(ds.NewMapDatastore())
		names := NewNames(Cluster{Logger: slog.New(slog.DiscardHandler), Wall: func() time.Time { return time.Now().Add(behind) },
			Lookup: func(ctx context.Context, _ string) ([]byte, error) { return dht.GetValue(ctx, at) }})
		option := names.Option(func(libp2p.RoutingOptionArgs) (routing.Routing, error) { return dht, nil })
		router := must(option(libp2p.RoutingOptionArgs{Host: loneHost{}, Datastore: store, Validator: ipns.Validator{}}))
		return Publisher{must(namesys.NewNameSystem(router, namesys.WithDatastore(store))), names}
	}
	publish := func(by namesys.Publisher, value string, options ...namesys.PublishOption) fields {
		t.Helper()
		if err := by.Publish(ctx, key, must(path.NewPath("/ipfs/bafkqaaa/"+value)), options...); err != nil {
			t.Fatal(err)
		}
		return must(decode(must(dht.GetValue(ctx, at))))
	}
	a, b := newNode(), newNode()
	publish(a, "1")
	publish(b, "2")
	last := publish(b, "3", namesys.PublishWithTTL(time.Second))
	got := publish(Renewer(a), "1", namesys.PublishWithEOL(time.Now().Add(50*time.Hour)))
	if got.value.String() != last.value.String() || got.sequence != last.sequence || got.ttl != last.ttl || !got.expiry.After(last.expiry) {
		t.Errorf("%+v was renewed as %+v", last, got)
	}
	publish(b, "4")
	publish(b, "5")
	if got := publish(a, "6"); got.sequence != 5 || time.Until(got.expiry) < behind {
		t.Errorf("the sixth record is %+v", got)
	}
	a.Names.cluster.HasOthers = func() bool { return true }
	if a.Publish(ctx, key, last.value) == nil {
		t.Error("a member without any connection reports success")
	}
}
