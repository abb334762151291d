package cluster

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	syncs "github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// uploadAs pins CID 1 as an add does, with the name also as the metadata entry "owner".
func (w *tenantWorld) uploadAs(namespace, name string) api.PinResult {
	w.t.Helper()
	time.Sleep(time.Minute)
	return w.write(namespace, api.PinRequest{Cid: testCid(1), Keep: true, Allocations: []peer.ID{testPeer(0), testPeer(1)}, Written: 500, Size: 500,
		Options: api.PinOptions{Name: name, Metadata: map[string]string{"owner": name}}})
}

// records returns the claims of a namespace on CID 1 by their names, which must be as wanted.
func (w *tenantWorld) records(namespace string, want ...string) map[string]api.Claim {
	w.t.Helper()
	all, byName := w.claims(namespace, 1), map[string]api.Claim{}
	for _, claim := range all {
		byName[claim.Options.Name] = claim
	}
	if got := slices.Sorted(maps.Keys(byName)); len(all) != len(want) || !slices.Equal(got, want) {
		w.t.Fatalf("%s has %d records named %q, want %q", namespace, len(all), got, want)
	}
	return byName
}

func TestUploadsUnderTwoNamesAreTwoRecords(t *testing.T) {
	for removed, left := range map[string]string{"ann": "ben", "ben": "ann"} {
		inBothNamespaces(t, "remove "+removed, func(t *testing.T, w *tenantWorld, ns string) {
			added := map[string]time.Time{"ann": w.uploadAs(ns, "ann").Pin.Timestamp, "ben": w.uploadAs(ns, "ben").Pin.Timestamp}
			w.uploadAs(ns, "ann")
			w.uploadAs(ns, "ben")
			both := w.records(ns, "ann", "ben")
			for name, claim := range both {
				if claim.Options.Metadata["owner"] != name || !claim.Created.Equal(added[name]) {
					t.Errorf("the record of %s is %+v", name, claim)
				}
			}
			w.remove(ns, api.UnpinRequest{Cid: testCid(1), Claim: new(both[removed].ID.Key)})
			w.pin(ns, 1, factors(3, 3))
			if got := w.records(ns, left)[left]; got.Options.ReplicationFactorMax != 3 {
				t.Errorf("a pin by CID left the only record as %+v", got)
			}
			w.uploadAs(ns, removed)
			w.records(ns, "ann", "ben")
			w.unpin(ns, 1)
			w.records(ns)
		})
	}
}

func TestEachRecordIsListedAndUnpinnedAlone(t *testing.T) {
	for _, name := range []string{"ann/file", "ben/file"} {
		inBothNamespaces(t, name, func(t *testing.T, w *tenantWorld, ns string) {
			w.uploadAs(ns, "ann/file")
			w.uploadAs(ns, "ben/file")
			for _, filter := range []api.PinFilter{{Name: name}, {NamePrefix: name[:4]}, {Meta: map[string]string{"owner": name}}} {
				var listed []string
				filter.Namespace = ns
				for pin, err := range w.cluster.Allocations(w.as(ns), filter) {
					wantCode(t, "list", err, "")
					listed = append(listed, pin.Name, pin.Metadata["owner"])
				}
				if !slices.Equal(listed, []string{name, name}) {
					t.Errorf("%+v lists %q", filter, listed)
				}
			}
			w.bulkLine(w.as(ns), api.BulkLine{Cid: testCid(1), Unpin: true, Options: api.PinOptions{Name: name}})
			if left := w.claims(ns, 1); len(left) != 1 || left[0].Options.Name == name {
				t.Errorf("an unpin of the listed line left %+v", left)
			}
		})
	}
}

func TestPinByNameChangesOneRecord(t *testing.T) {
	inBothNamespaces(t, "pin", func(t *testing.T, w *tenantWorld, ns string) {
		w.uploadAs(ns, "ann")
		w.uploadAs(ns, "ben")
		w.pin(ns, 1, api.PinOptions{Name: "ben", Protect: true})
		w.pin(ns, 1, api.PinOptions{Name: "ann", ReplicationFactorMin: 1, ReplicationFactorMax: 1})
		w.pin(ns, 1, api.PinOptions{Name: "cat"})
		all := w.records(ns, "ann", "ben", "cat")
		if ann, ben := all["ann"].Options, all["ben"].Options; ann.Protect || !ben.Protect || ann.ReplicationFactorMax != 1 || ben.ReplicationFactorMax != 2 {
			t.Errorf("ann has %+v, and ben %+v", ann, ben)
		}
	})
}

func TestSeparateLineRenamesNothing(t *testing.T) {
	inBothNamespaces(t, "bulk", func(t *testing.T, w *tenantWorld, ns string) {
		for range 2 {
			w.bulkLine(w.as(ns), api.BulkLine{Cid: testCid(1), Options: api.PinOptions{Name: "ann"}})
			w.bulkLine(w.as(ns), api.BulkLine{Cid: testCid(1), Options: api.PinOptions{Name: "ben"}, Separate: true})
			w.records(ns, "ann", "ben")
		}
	})
}

func TestUploadLeavesAnotherNameInTheTrash(t *testing.T) {
	inBothNamespaces(t, "upload", func(t *testing.T, w *tenantWorld, ns string) {
		w.keepTrash(ns, 24*time.Hour)
		w.uploadAs(ns, "ann")
		w.unpin(ns, 1)
		w.uploadAs(ns, "ben")
		w.records(trash.Of(ns), "ann")
		w.restoreAll(ns)
		w.records(ns, "ann", "ben")
	})
}

func TestUnpinOfTwoSyncsRemovesThemOrFails(t *testing.T) {
	inBothNamespaces(t, "unpin", func(t *testing.T, w *tenantWorld, ns string) {
		for _, name := range []string{"prod", "stage"} {
			w.write(ns, api.PinRequest{Cid: testCid(1), Claim: syncs.SyncVersionKey(name),
				Options: api.PinOptions{Name: name, Metadata: map[string]string{syncs.SyncNameKey: name}}})
		}
		if _, err := w.cluster.Unpin(w.as(ns), api.UnpinRequest{Cid: testCid(1)}); !errors.Is(err, api.ErrProtected) {
			t.Errorf("an unpin: %v", err)
		}
		for result := range w.cluster.Bulk(w.as(ns), slices.Values([]api.BulkLine{{Cid: testCid(1), Unpin: true, Force: true}})) {
			if result.Err == nil {
				t.Errorf("a bulk line without a name succeeded: %s", result.Warning)
			}
		}
		w.records(ns, "prod", "stage")
		w.remove(ns, api.UnpinRequest{Cid: testCid(1), Force: true})
		w.records(ns)
	})
}
