package admin

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

func importedPins(t *testing.T, n int) []api.Pin {
	t.Helper()
	var out []api.Pin
	for i := range n {
		digest, err := multihash.Sum(fmt.Append(nil, i), multihash.SHA2_256, -1)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, digest)), Timestamp: time.Unix(1_600_000_000, 0).UTC(),
			Allocations: []peer.ID{peer.ID(digest)}, PinOptions: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: 2, ReplicationFactorMax: 3}})
	}
	return out
}

func linesOf(t *testing.T, pins ...api.Pin) *importer.Lines {
	t.Helper()
	lines := &importer.Lines{}
	for _, pin := range pins {
		if err := lines.Add(pin); err != nil {
			t.Fatal(err)
		}
	}
	return lines
}

func openPinset(t *testing.T, peer datadir.Peer) Pinset {
	t.Helper()
	p, err := OpenPinset(t.Context(), peer, Replication{Min: 1, Max: 2})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func dump(t *testing.T, p Pinset) (pins []api.Pin, index uint64) {
	t.Helper()
	notes, err := p.Dump(t.Context(), "", func(at uint64) error { index = at; return nil }, func(record backup.Record) error {
		pins = append(pins, record.Pin)
		return nil
	})
	if err != nil || len(notes) > 0 {
		t.Fatal(notes, err)
	}
	return pins, index
}

func TestImportIntoStoppedPeerObeysTags(t *testing.T) {
	peer, err := datadir.Bootstrap(filepath.Join(t.TempDir(), "peer"))
	if err != nil {
		t.Fatal(err)
	}
	p, err := OpenPinset(t.Context(), peer, Replication{Min: 1, Max: 2, Tags: map[string]string{"region": "us"}, Require: []string{"region=eu"}})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	pins := importedPins(t, 2)
	pins[0].Require = []string{"region=us"}
	if out, err := p.Import(t.Context(), linesOf(t, pins...)); err != nil || out.Changed != 1 || len(out.Failed) != 1 {
		t.Errorf("%+v, %v", out, err)
	}
}

// A peer that has never run imports pins through its own log, and keeps them.
func TestImportIntoStoppedPeer(t *testing.T) {
	peer, err := datadir.Bootstrap(filepath.Join(t.TempDir(), "peer"))
	if err != nil {
		t.Fatal(err)
	}
	p := openPinset(t, peer)
	if _, err := OpenPinset(t.Context(), peer, Replication{}); err == nil || p.Running() {
		t.Error("two processes have the folder open")
	}
	want := importedPins(t, 50)
	want[7].Protect, want[7].Priority = true, api.PriorityHigh // options of a later cluster version
	if out, err := p.Import(t.Context(), linesOf(t, want...)); err != nil || out.Changed != 50 || len(out.Failed) > 0 {
		t.Fatalf("%+v, %v", out, err)
	}
	if out, err := p.Import(t.Context(), linesOf(t, want...)); err != nil || out.Unchanged != 50 {
		t.Errorf("again: %+v, %v", out, err)
	}
	before, err := p.Hash(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	p = openPinset(t, peer)
	pins, index := dump(t, p)
	after, err := p.Hash(t.Context())
	if err != nil || len(pins) != 50 || after.Hash != before.Hash || after.Index != index {
		t.Errorf("%d pins at index %d, hash %+v, %v", len(pins), index, after, err)
	}
	for _, pin := range pins {
		if len(pin.Allocations) != 1 || pin.Allocations[0] != peer.Identity.ID || pin.ReplicationFactorMin != 2 || pin.Timestamp.Unix() != 1_600_000_000 {
			t.Fatalf("stored as %+v", pin)
		}
	}
	stale := pins[0]
	stale.Revision++
	if out, err := p.Remove(t.Context(), linesOf(t, append(pins[1:], stale)...)); err != nil || out.Changed != 49 || out.Unchanged != 1 {
		t.Errorf("removed %+v, %v", out, err)
	}
	if out, err := p.Check(t.Context()); err != nil || out.Checked != 1 || len(out.Problems) > 0 {
		t.Errorf("check: %+v, %v", out, err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
}

// A stopped peer with other members must not diverge from them.
func TestStoppedMemberRefusesImport(t *testing.T) {
	peer, err := datadir.Bootstrap(filepath.Join(t.TempDir(), "peer"))
	if err != nil {
		t.Fatal(err)
	}
	joined := peer
	joined.Cluster.Founder = false
	p := openPinset(t, joined)
	if _, err := p.Import(t.Context(), linesOf(t, importedPins(t, 1)...)); api.CodeOf(err) != api.CodeUnsupported {
		t.Errorf("a peer that joined: %v", err)
	}
	if pins, _ := dump(t, p); len(pins) > 0 {
		t.Errorf("it has %d pins", len(pins))
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	if err := datadir.MayJoin(peer.Dir); err != nil {
		t.Errorf("the refusal made a log: %v", err)
	}
}

func TestCheckOfStoppedPeerFindsDamage(t *testing.T) {
	peer, err := datadir.Bootstrap(filepath.Join(t.TempDir(), "peer"))
	if err != nil {
		t.Fatal(err)
	}
	p := openPinset(t, peer)
	if _, err := p.Import(t.Context(), linesOf(t, importedPins(t, 5)...)); err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	db, err := pebble.Open(filepath.Join(peer.Dir, "state", "db-000001"), &pebble.Options{FormatMajorVersion: pebble.FormatTableFormatV6})
	if err != nil {
		t.Fatal(err)
	}
	one := importedPins(t, 1)[0]
	if err := errors.Join(db.Delete(append([]byte("p"), one.Cid.Bytes()...), pebble.Sync), db.Close()); err != nil {
		t.Fatal(err)
	}
	p = openPinset(t, peer)
	out, err := p.Check(t.Context())
	if err != nil || out.Checked != 4 || len(out.Problems) == 0 || !strings.Contains(strings.Join(out.Problems, ";"), "index") {
		t.Errorf("%+v, %v", out, err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestLongReportsAreCutShort(t *testing.T) {
	var out CheckResult
	for i := range maxProblems + 7 {
		out.report(fmt.Sprint(i))
	}
	if len(out.Problems) != maxProblems || out.More != 7 {
		t.Errorf("%d problems and %d more", len(out.Problems), out.More)
	}
}

// A failed pin does not stop the others, and a concurrently changed pin is not removed.
func TestEachPinCounts(t *testing.T) {
	peer, err := datadir.Bootstrap(filepath.Join(t.TempDir(), "peer"))
	if err != nil {
		t.Fatal(err)
	}
	p := openPinset(t, peer)
	defer p.Close()
	pins := importedPins(t, 2500) // several chunks
	if out, err := p.Import(t.Context(), linesOf(t, pins[3])); err != nil || out.Changed != 1 {
		t.Fatalf("%+v, %v", out, err)
	}
	pins[5].ReplicationFactorMin = 4
	out, err := p.Import(t.Context(), linesOf(t, pins...))
	if err != nil || out.Changed != 2498 || out.Unchanged != 1 || len(out.Failed) != 1 || out.Failed[0].Cid != pins[5].Cid || out.Failed[0].Error.Code != api.CodeInvalid {
		t.Errorf("%d changed, %d not, failed %+v, %v", out.Changed, out.Unchanged, out.Failed, err)
	}
	stored, _ := dump(t, p)
	for _, pin := range stored {
		if !pin.Timestamp.Equal(pins[0].Timestamp) || pin.ReplicationFactorMax != 3 {
			t.Fatalf("stored as %+v", pin)
		}
	}
	changed := stored[:1]
	changed[0].Name = "by somebody else"
	if out, err := p.Import(t.Context(), linesOf(t, changed...)); err != nil || out.Changed != 1 {
		t.Fatalf("%+v, %v", out, err)
	}
	others := append(stored, api.Pin{Cid: pins[5].Cid, Revision: 1})
	if out, err := p.Remove(t.Context(), linesOf(t, others...)); err != nil || out.Changed != 2498 || out.Unchanged != 2 || len(out.Failed) > 0 {
		t.Errorf("removed %+v, %v", out, err)
	}
	if left, _ := dump(t, p); len(left) != 1 || left[0].Name != "by somebody else" {
		t.Errorf("left are %d pins", len(left))
	}
}
