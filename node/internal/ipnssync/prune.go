package ipnssync

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs/boxo/ipns"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	kuborouting "github.com/ipfs/kubo/routing"
	recordpb "github.com/libp2p/go-libp2p-record/pb"
	"google.golang.org/protobuf/proto"
)

const (
	// pruneInterval is how often expired records are deleted. The first pass also waits this long, so
	// that a node holding a name's key has renewed the record by then.
	pruneInterval = 24 * time.Hour
	// expiredRetention is how long a record is kept after it expires. If its key is imported here,
	// publishing continues from its sequence number.
	expiredRetention = 7 * 24 * time.Hour
)

// prune deletes long-expired records, at most once per pruneInterval. It runs on writes, since only
// they add records. The caller holds writeLock.
func (r *Router) prune(ctx context.Context) {
	now := time.Now()
	if now.Sub(r.lastPrune) < pruneInterval {
		return
	}
	if r.lastPrune = now; r.cluster.Wall != nil {
		now = r.cluster.Wall()
	}
	err := errors.Join(
		pruneStore(ctx, r.published, "/ipns", now, func(value []byte) []byte { return value }),
		pruneStore(ctx, kuborouting.DHTValueDatastore(r.published), "/", now, unwrapDHTRecord))
	if err != nil {
		r.cluster.Logger.Warn("cannot delete expired IPNS records", "err", err, "next_try", pruneInterval)
	}
}

func unwrapDHTRecord(value []byte) []byte {
	var stored recordpb.Record
	if proto.Unmarshal(value, &stored) != nil {
		return nil
	}
	return stored.GetValue()
}

func pruneStore(ctx context.Context, store ds.Datastore, prefix string, now time.Time, record func([]byte) []byte) error {
	found, err := store.Query(ctx, query.Query{Prefix: prefix})
	if err != nil {
		return fmt.Errorf("list IPNS records: %w", err)
	}
	defer found.Close()
	var expired []ds.Key
	for one := range found.Next() {
		if one.Error != nil {
			return fmt.Errorf("list IPNS records: %w", one.Error)
		}
		known, err := ipns.UnmarshalRecord(record(one.Value))
		if err != nil {
			continue // a public key or other value
		}
		if end, err := known.Validity(); err == nil && now.Sub(end) > expiredRetention {
			expired = append(expired, ds.RawKey(one.Key))
		}
	}
	for _, key := range expired {
		if err := store.Delete(ctx, key); err != nil {
			return fmt.Errorf("delete IPNS record: %w", err)
		}
	}
	return nil
}
