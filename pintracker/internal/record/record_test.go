package record

import (
	"encoding/hex"
	"hash/crc32"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// full is a record with every field set.
var full = Record{Status: api.StatusPinError, Since: 1, Mode: api.ModeDirect, Revision: 2, Name: "n", Class: Dead,
	Due: 3, Attempts: 4, Code: api.CodeInvalid, ErrText: "e", Blocks: 5, Bytes: 6, LastBlock: 7, rank: rankYoung, Loss: "r", Reason: api.ReasonUndecodable, RequestedAt: 8, OptionsHash: 9, Part: partEverywhere, Lane: 10}

// Stored records must stay readable.
func TestRecordGolden(t *testing.T) {
	const golden = "08021001180120022a016e3005380340044a07696e76616c696452016558056006680770017a0172800108880109900102" + "9a010b756e6465636f6461626c65" + "a0010a"
	if got := hex.EncodeToString(full.Encode(nil)); got != golden {
		t.Errorf("encoded as %s, want %s", got, golden)
	}
	data, err := hex.DecodeString(golden)
	if err != nil {
		t.Fatal(err)
	}
	if rec, err := Decode(data); err != nil || rec != full {
		t.Errorf("decoded %+v, %v; want %+v", rec, err, full)
	}
}

func TestRecordOfEachMode(t *testing.T) {
	for _, mode := range []api.PinMode{api.ModeRecursive, api.ModeDirect, "recursive-1", "recursive-64"} {
		rec := Record{Status: api.StatusPinned, Mode: mode}
		if again, err := Decode(rec.Encode(nil)); err != nil || again != rec {
			t.Errorf("%s became %+v, %v", mode, again, err)
		}
	}
}

// Records of an earlier release have no reason, so it is inferred.
func TestReasonOfOldRecords(t *testing.T) {
	for _, test := range []struct {
		rec  Record
		want api.PinReason
	}{
		{Record{Status: api.StatusPinned}, ""},
		{Record{Status: api.StatusPinQueued}, ""},
		{Record{Status: api.StatusPinError, Code: api.CodeUnavailable}, api.ReasonNoProviders},
		{Record{Status: api.StatusPinError, Code: api.CodeUnavailable, Blocks: 5}, api.ReasonNoProgress},
		{Record{Status: api.StatusPinError, Code: api.CodeTooLarge, Blocks: 5}, api.ReasonTooLarge},
		{Record{Status: api.StatusPinError, Code: api.CodeNoSpace}, api.ReasonDiskFull},
		{Record{Status: api.StatusPinQueued, Loss: "a block is missing"}, api.ReasonIncomplete},
	} {
		if rec, err := Decode(test.rec.Encode(nil)); err != nil || rec.Reason != test.want {
			t.Errorf("%+v has the reason %q, %v; want %q", test.rec, rec.Reason, err, test.want)
		}
	}
}

func FuzzDecodeRecord(f *testing.F) {
	f.Add([]byte{})
	f.Add(full.Encode(nil))
	f.Add([]byte{0x30, 0xff, 0x01})
	f.Fuzz(func(t *testing.T, data []byte) {
		rec, err := Decode(data)
		if err != nil {
			return
		}
		again, err := Decode(rec.Encode(nil))
		if err != nil || again != rec {
			t.Fatalf("%+v became %+v, %v", rec, again, err)
		}
	})
}

// Stored checksums were computed with hash/crc32.
func TestChecksum(t *testing.T) {
	data := []byte("a name, and what else a user wishes")
	for i := range data {
		first := crc32.ChecksumIEEE(data[:i])
		if got := checksum(0, data[:i]); got != first {
			t.Errorf("%d bytes: %08x, want %08x", i, got, first)
		}
		if got, want := checksum(first, data[i:]), crc32.ChecksumIEEE(data); got != want {
			t.Errorf("in two parts at %d: %08x, want %08x", i, got, want)
		}
	}
}
