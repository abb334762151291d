package ipnssync

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	ds "github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
)

// sendingDHT reports the nodes to which it sends a record, as the real one does.
type sendingDHT struct {
	routing.Routing
	to []peer.ID
}

func (d sendingDHT) PutValue(ctx context.Context, _ string, _ []byte, _ ...routing.Option) error {
	routing.PublishQueryEvent(ctx, &routing.QueryEvent{Type: routing.QueryError, ID: "silent"})
	for _, id := range d.to {
		routing.PublishQueryEvent(ctx, &routing.QueryEvent{Type: routing.Value, ID: id})
	}
	return nil
}

func TestDistributeNeedsAnOutsideNode(t *testing.T) {
	key, _, _ := crypto.GenerateEd25519Key(nil) // cannot fail
	at := string(ipns.NameFromPeer(must(peer.IDFromPrivateKey(key))).RoutingKey())
	record := must(ipns.MarshalRecord(must(ipns.NewRecord(key, must(path.NewPath("/ipfs/bafkqaaa")), 1, time.Now().Add(time.Hour), time.Minute))))
	for _, c := range []struct {
		to   []peer.ID
		want error
	}{{nil, ErrNoOutsideNode}, {[]peer.ID{"member"}, ErrNoOutsideNode}, {[]peer.ID{"outside", "member"}, nil}} {
		names := NewNames(Cluster{Logger: slog.New(slog.DiscardHandler), Has: func(id peer.ID) bool { return id == "member" }})
		option := names.Option(func(libp2p.RoutingOptionArgs) (routing.Routing, error) { return sendingDHT{to: c.to}, nil })
		must(option(libp2p.RoutingOptionArgs{Host: loneHost{}, Datastore: dssync.MutexWrap(ds.NewMapDatastore()), Validator: ipns.Validator{}}))
		if err := names.Distribute(t.Context(), at, record); !errors.Is(err, c.want) {
			t.Errorf("sent to %q: got %v, want %v", c.to, err, c.want)
		}
		if _, err := names.Stored(t.Context(), at); err != nil {
			t.Errorf("sent to %q: the node lacks the record: %v", c.to, err)
		}
	}
}
