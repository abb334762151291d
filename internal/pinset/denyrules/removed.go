package denyrules

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// removedKind keeps sites offline after their namespace is removed, when no pin or key ties them to it. A record
// lists the fingerprints of roots and names. The records stay, because no peer knows when all have deleted the content.
var removedKind = records.Kind[[]byte]{Name: "removed_sites", Limit: state.MaxRecords}

const (
	fingerprintBytes = 8
	removedPerRecord = 4096 // in base64, they fit state.MaxRecordBytes
)

// fingerprint identifies a multihash or a canonical name. Its format is permanent.
func fingerprint(subject []byte) uint64 {
	sum := sha256.Sum256(subject)
	return binary.BigEndian.Uint64(sum[:])
}

// removedSites is a copy of the fingerprints in all records. It is safe for concurrent use.
type removedSites struct {
	presence presenceCache

	mu       sync.Mutex
	revision uint64
	sorted   []uint64
}

func (r *removedSites) exist(pinset *state.Pinset) bool {
	return r.presence.has(pinset, removedKind.Name, records.ClusterWide)
}

// has also returns true if the records cannot be read.
func (r *removedSites) has(pinset *state.Pinset, subject []byte) bool {
	if !r.exist(pinset) {
		return false
	}
	sorted, err := r.load(pinset)
	_, found := slices.BinarySearch(sorted, fingerprint(subject))
	return found || err != nil
}

func (r *removedSites) load(pinset *state.Pinset) ([]uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	revision, err := pinset.RecordRevision(removedKind.Name)
	if err != nil || revision == r.revision {
		return r.sorted, err
	}
	entries, err := removedKind.In(records.NewTable(nil, pinset)).List(context.Background(), records.ClusterWide)
	if err != nil {
		return nil, err
	}
	var all []uint64
	for _, entry := range entries {
		for rest := entry.Value; len(rest) >= fingerprintBytes; rest = rest[fingerprintBytes:] {
			all = append(all, binary.BigEndian.Uint64(rest))
		}
	}
	slices.Sort(all)
	r.revision, r.sorted = revision, all
	return all, nil
}

// NameRemoved reports whether a name, in any spelling, was owned by a namespace that was removed with its sites offline.
func (s Sites) NameRemoved(name string) bool {
	canonical, err := api.ParseIPNSName(name)
	return err == nil && s.removed.has(s.pinset, []byte(canonical))
}

// KeepOffline makes the offline sites of a namespace stay so without its pins and names. Call it before these are
// removed. It does nothing if the sites are online.
func (s Sites) KeepOffline(ctx context.Context, table records.Table, namespace string) error {
	if !s.Offline(namespace) {
		return nil
	}
	subjects, err := s.offlineSubjects(ctx, namespace)
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(subjects, removedPerRecord*fingerprintBytes) {
		name := fmt.Sprintf("%x", sha256.Sum256(chunk))
		if err := removedKind.In(table).Audited("").Set(ctx, records.ClusterWide, name, chunk); err != nil {
			return err
		}
	}
	return nil
}

// offlineSubjects returns the fingerprints that no record has of a namespace's names, and of the roots that it takes offline.
func (s Sites) offlineSubjects(ctx context.Context, namespace string) (fingerprints []byte, _ error) {
	add := func(subject []byte) {
		if !s.removed.has(s.pinset, subject) {
			fingerprints = binary.BigEndian.AppendUint64(fingerprints, fingerprint(subject))
		}
	}
	for record, err := range s.pinset.Records(managed.NameKind, namespace) {
		if err != nil {
			return nil, err
		}
		add([]byte(record.Name))
	}
	for _, holder := range []string{namespace, trash.Of(namespace)} {
		for claim, err := range s.pinset.NewestClaims(ctx, api.PinFilter{Namespace: holder}) {
			if err != nil {
				return nil, err
			}
			if root := trash.Original(claim).ID.Cid; s.ContentOffline(root) {
				add(root.Hash())
			}
		}
	}
	return fingerprints, nil
}
