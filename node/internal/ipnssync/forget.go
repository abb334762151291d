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
	// forgetEvery is how often it is looked which records have ended. The first time is so
	// long after the start that who has a name's key has signed it again.
	forgetEvery = 24 * time.Hour
	// endedFor is how long a record stays after its end: the key may be imported here, and
	// goes on from it.
	endedFor = 7 * 24 * time.Hour
)

// forget deletes the records that ended long ago, if it is time. Whoever writes one does
// it: where none come there are no more than before. Under keeping.
func (r *Router) forget(ctx context.Context) {
	now := time.Now()
	if now.Sub(r.forgot) < forgetEvery {
		return
	}
	r.forgot = now
	err := errors.Join(
		forgetIn(ctx, r.published, "/ipns", now, func(value []byte) []byte { return value }),
		forgetIn(ctx, kuborouting.DHTValueDatastore(r.published), "/", now, recordIn))
	if err != nil {
		r.cluster.Logger.Warn("records of names that ended were not deleted", "err", err, "next_try", forgetEvery)
	}
}

// recordIn is the name's record in what a DHT stores.
func recordIn(value []byte) []byte {
	var stored recordpb.Record
	if proto.Unmarshal(value, &stored) != nil {
		return nil
	}
	return stored.GetValue()
}

func forgetIn(ctx context.Context, store ds.Datastore, prefix string, now time.Time, record func([]byte) []byte) error {
	found, err := store.Query(ctx, query.Query{Prefix: prefix})
	if err != nil {
		return fmt.Errorf("list records of names: %w", err)
	}
	defer found.Close()
	var ended []ds.Key
	for one := range found.Next() {
		if one.Error != nil {
			return fmt.Errorf("list records of names: %w", one.Error)
		}
		known, err := ipns.UnmarshalRecord(record(one.Value))
		if err != nil {
			continue // a public key, or what is no record
		}
		if end, err := known.Validity(); err == nil && now.Sub(end) > endedFor {
			ended = append(ended, ds.RawKey(one.Key))
		}
	}
	for _, key := range ended {
		if err := store.Delete(ctx, key); err != nil {
			return fmt.Errorf("delete the record of a name: %w", err)
		}
	}
	return nil
}
