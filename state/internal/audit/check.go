package audit

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Check verifies the derived data of a pinset snapshot and calls report for each inconsistency. It
// returns the number of pins checked, and ends early if stop returns an error.
func Check(r pebble.Reader, stop func() error, report func(problem string)) (checked uint64, err error) {
	k := &checker{r: r, stop: stop, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		types: make([]uint64, len(layout.TypeNames)), holders: map[uint32]uint64{}, want: map[byte]keySetSum{},
		counted: &statepb.Meta{}, namespaces: map[string]*statepb.Namespace{}}
	k.report = func(format string, args ...any) { report(fmt.Sprintf(format, args...)) }
	err = k.run()
	return k.pins, err
}

// keySetSum is an order-independent checksum of a set of keys: their count and the sums of two
// hashes. Different sets collide with probability 2^-128. The seeds are random for each check, so
// collisions cannot be crafted.
type keySetSum struct{ keys, sum1, sum2 uint64 }

type checker struct {
	r      pebble.Reader
	report func(format string, args ...any)
	stop   func() error // an error aborts the check
	seeds  [2]maphash.Seed

	meta  *statepb.Meta
	peers uint32 // size of the peer table

	// Expected values, computed from the pins.
	pins, everywhere uint64
	types            []uint64
	holders          map[uint32]uint64
	want             map[byte]keySetSum
	keys             layout.IndexKeys

	// Expected counters of claims and namespaces. Only the fields that Check verifies are set.
	counted    *statepb.Meta
	namespaces map[string]*statepb.Namespace
	satisfied  uint64 // claims that were compared with their pins
}

func (k *checker) run() error {
	var err error
	if k.meta, err = layout.LoadMeta(k.r); err != nil {
		return err
	}
	for _, step := range []func() error{
		k.checkPeers, k.readPins, k.checkCounts, k.checkIndexes, k.checkChanges, k.checkRequests,
		k.readClaims, k.checkClaimIndexes, k.checkNamespaces, k.checkAPITokens, k.checkEvents, k.checkAwaited, k.checkOngoing,
		k.checkRetained, k.checkWebhooks, k.checkRecords, k.checkClaimCounts, k.checkNamespaceFeeds, k.checkAudit,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// scan is like layout.Scan but ends when k.stop returns an error.
func (k *checker) scan(prefix byte, fn func(key, value []byte) error) error {
	return layout.Scan(k.r, []byte{prefix}, func(key, value []byte) error {
		if err := k.stop(); err != nil {
			return err
		}
		return fn(key, value)
	})
}

func (k *checker) checkPeers() error {
	seen := map[peer.ID]uint32{}
	err := k.scan(layout.PrefixPeer, func(key, value []byte) error {
		k.peers++
		if len(key) != 5 || binary.BigEndian.Uint32(key[1:]) != k.peers {
			k.report("the peer table has key %x where number %d was expected", key, k.peers)
		}
		id, err := peer.IDFromBytes(value)
		if err != nil {
			k.report("entry %d of the peer table is not a peer ID: %x", k.peers, value)
		}
		if other, twice := seen[id]; twice {
			k.report("peer %s has two numbers in the peer table, %d and %d", id, other, k.peers)
		}
		seen[id] = k.peers
		return nil
	})
	if k.peers != k.meta.Peers {
		k.report("the peer table has %d peers, its counter says %d", k.peers, k.meta.Peers)
	}
	return err
}

// readPins checks every pin and computes the expected counters and index checksums.
func (k *checker) readPins() error {
	return k.scan(layout.PrefixPin, func(key, value []byte) error {
		pin := k.decode(key, value, true)
		k.pins++
		if pin == nil {
			return nil
		}
		if number := int(pin.Type); number >= 0 && number < len(k.types) {
			k.types[number]++
		}
		for _, number := range layout.Holders(pin) {
			if number == layout.EveryPeer {
				k.everywhere++
			} else {
				k.holders[number]++
			}
		}
		k.keys.Fill(key[1:], pin)
		k.expect(k.keys.Keys...)
		return errors.Join(k.checkClaimed(key[1:], pin), k.checkStripe(key[1:], pin))
	})
}

// expect adds index keys to the expected checksums.
func (k *checker) expect(keys ...[]byte) {
	for _, key := range keys {
		k.want[key[0]] = k.add(k.want[key[0]], key)
	}
}

// asExpected reports whether an index has exactly the expected keys.
func (k *checker) asExpected(index layout.Index) (bool, error) {
	var got keySetSum
	err := k.scan(index.Prefix, func(key, value []byte) error {
		got = k.add(got, key)
		if len(value) > 0 {
			k.report("the %s has a value of %d bytes under key %x, and should have none", index.Name, len(value), key)
		}
		return nil
	})
	return got == k.want[index.Prefix], err
}

func (k *checker) add(d keySetSum, key []byte) keySetSum {
	return keySetSum{keys: d.keys + 1, sum1: d.sum1 + maphash.Bytes(k.seeds[0], key), sum2: d.sum2 + maphash.Bytes(k.seeds[1], key)}
}

// decode returns a stored pin, or nil if it cannot be decoded. It reports problems if verbose is set.
func (k *checker) decode(key, value []byte, verbose bool) *statepb.Pin {
	complain := func(format string, args ...any) {
		if verbose {
			k.report(format, args...)
		}
	}
	c, err := cid.Cast(key[1:])
	if err != nil {
		complain("pin key %x is not a valid CID: %v", key, err)
		return nil
	}
	pin := &statepb.Pin{}
	if err := pin.UnmarshalVTUnsafe(value); err != nil {
		complain("the pin %s cannot be decoded: %v", c, err)
		return nil
	}
	if layout.TypeNames[pin.Type] == "" {
		complain("the pin %s has the unknown type %d", c, pin.Type)
	}
	if !layout.KnownMode(pin.Mode) {
		complain("the pin %s has the unknown mode %d", c, pin.Mode)
	}
	if pin.Revision == 0 || pin.Revision > k.meta.Applied {
		complain("the pin %s has revision %d, the pinset is at %d", c, pin.Revision, k.meta.Applied)
	}
	if err := layout.CheckSharding(key[1:], pin); err != nil {
		complain("the pin %s is invalid: %v", c, err)
	}
	if pin.Timestamp == nil {
		complain("the pin %s has no creation time", c)
	}
	for _, number := range pin.Holders {
		if number == layout.EveryPeer || number > k.peers {
			complain("the pin %s is allocated to peer number %d, which is not in the peer table", c, number)
		}
	}
	return pin
}

func (k *checker) checkCounts() error {
	if k.pins != k.meta.Pins {
		k.report("there are %d pins, the counter says %d", k.pins, k.meta.Pins)
	}
	if k.everywhere != k.meta.Everywhere {
		k.report("there are %d pins allocated everywhere, the counter says %d", k.everywhere, k.meta.Everywhere)
	}
	for number, counted := range k.meta.Types {
		got := uint64(0)
		if number < len(k.types) {
			got = k.types[number]
		}
		if got != counted {
			k.report("there are %d pins of the type %q, the counter says %d", got, layout.TypeNames[statepb.Type(number)], counted)
		}
	}
	return k.checkHolders()
}

func (k *checker) checkHolders() error {
	err := k.scan(layout.PrefixPeerPins, func(key, value []byte) error {
		if len(key) != 5 || len(value) != 8 {
			k.report("the per-peer pin counter under key %x has %d bytes, want 8", key, len(value))
			return nil
		}
		number, counted := binary.BigEndian.Uint32(key[1:]), binary.BigEndian.Uint64(value)
		if got := k.holders[number]; got != counted {
			k.report("there are %d pins of peer number %d, the counter says %d", got, number, counted)
		}
		delete(k.holders, number)
		return nil
	})
	for _, number := range slices.Sorted(maps.Keys(k.holders)) {
		k.report("there are %d pins of peer number %d, and no counter", k.holders[number], number)
	}
	return err
}

func (k *checker) checkIndexes() error {
	for _, index := range layout.Indexes {
		ok, err := k.asExpected(index)
		if err == nil && !ok {
			err = errors.Join(k.reportMissing(index.Prefix, index.Name), k.reportExtra(index.Prefix, index.Name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reportMissing reports the keys that the pins require and the index lacks.
func (k *checker) reportMissing(prefix byte, name string) error {
	it, err := layout.NewPrefixIter(k.r, []byte{prefix})
	if err != nil {
		return err
	}
	err = k.scan(layout.PrefixPin, func(key, value []byte) error {
		pin := k.decode(key, value, false)
		if pin == nil {
			return nil
		}
		k.keys.Fill(key[1:], pin)
		for _, indexKey := range k.keys.Keys {
			if indexKey[0] == prefix && !(it.SeekGE(indexKey) && bytes.Equal(it.Key(), indexKey)) {
				if err := it.Error(); err != nil { // the next seek clears the error
					return err
				}
				k.report("the %s is missing the pin %s: no key %x", name, cidText(key[1:]), indexKey)
			}
		}
		return nil
	})
	return errors.Join(err, it.Close())
}

// reportExtra reports the index keys that match no pin.
func (k *checker) reportExtra(prefix byte, name string) error {
	return k.scan(prefix, func(key, _ []byte) error {
		data, ok := layout.CidOf(key)
		if !ok {
			k.report("the %s has the corrupt key %x", name, key)
			return nil
		}
		value, found, err := layout.Get(k.r, layout.PinKey(data))
		if err != nil {
			return err
		}
		if !found {
			k.report("the %s refers to %s, which is not pinned: key %x", name, cidText(data), key)
			return nil
		}
		pin := k.decode(layout.PinKey(data), value, false)
		if pin == nil {
			return nil // already reported
		}
		if k.keys.Fill(data, pin); !slices.ContainsFunc(k.keys.Keys, func(want []byte) bool { return bytes.Equal(want, key) }) {
			k.report("the %s has the pin %s under the wrong key %x", name, cidText(data), key)
		}
		return nil
	})
}

// cidText formats a binary CID, in hex if it is invalid.
func cidText(data []byte) string {
	c, err := cid.Cast(data)
	if err != nil {
		return fmt.Sprintf("%x", data)
	}
	return c.String()
}

// checkChanges checks that the change feed holds valid CIDs at log indexes that are applied and not
// yet trimmed, and that its size matches the stored counters.
func (k *checker) checkChanges() error {
	changes, indexes := uint64(0), uint64(0)
	err := k.scan(layout.PrefixChange, func(key, value []byte) error {
		decoded := &statepb.Changes{}
		if err := proto.Unmarshal(value, decoded); err != nil || len(key) != 9 {
			k.report("the change feed cannot be read under key %x: %v", key, err)
			return nil
		}
		index := binary.BigEndian.Uint64(key[1:])
		if index <= k.meta.ChangeFloor || index > k.meta.Applied {
			k.report("the change feed holds index %d, its bounds are %d and %d", index, k.meta.ChangeFloor, k.meta.Applied)
		}
		for _, data := range decoded.Cids {
			if _, err := cid.Cast(data); err != nil {
				k.report("the change feed holds the invalid CID %x at index %d", data, index)
			}
		}
		changes += uint64(len(decoded.Cids))
		indexes++
		return nil
	})
	if changes != k.meta.Changes {
		k.report("the change feed holds %d changes, the counter says %d", changes, k.meta.Changes)
	}
	if indexes != k.meta.ChangeIndexes {
		k.report("the change feed holds %d log indexes, the counter says %d", indexes, k.meta.ChangeIndexes)
	}
	return err
}

// checkRequests checks that each request ID recorded to detect retries has a stored result and vice
// versa, and that their number matches the stored counter.
func (k *checker) checkRequests() error {
	total := uint64(0)
	err := k.scan(layout.PrefixRequests, func(key, value []byte) error {
		if len(key) != 9 || len(value)%layout.RequestIDBytes != 0 {
			k.report("the request table cannot be read under key %x", key)
			return nil
		}
		index, ids := binary.BigEndian.Uint64(key[1:]), len(value)/layout.RequestIDBytes
		total += uint64(ids)
		if index <= k.meta.RequestFloor || index > k.meta.Applied {
			k.report("the request table holds index %d, its bounds are %d and %d", index, k.meta.RequestFloor, k.meta.Applied)
		}
		stored, found, err := layout.Get(k.r, layout.LogKey(layout.PrefixOutcomes, index))
		if err != nil {
			return err
		}
		outcomes := &statepb.Outcomes{}
		if err := proto.Unmarshal(stored, outcomes); err != nil || !found || len(outcomes.Outcomes) != ids {
			k.report("log entry %d has %d requests but %d readable outcomes", index, ids, len(outcomes.Outcomes))
		}
		return nil
	})
	if err != nil {
		return err
	}
	if total != k.meta.Requests {
		k.report("%d requests are recorded, the counter says %d", total, k.meta.Requests)
	}
	return k.scan(layout.PrefixOutcomes, func(key, _ []byte) error {
		if _, found, err := layout.Get(k.r, append([]byte{layout.PrefixRequests}, key[1:]...)); err != nil || found {
			return err
		}
		k.report("the outcomes under key %x have no matching requests", key)
		return nil
	})
}
