package snapshots

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FuzzStream unpacks arbitrary bytes in pieces of any size. Nothing is written outside the
// directory, and an accepted snapshot matches its header.
func FuzzStream(f *testing.F) {
	fs := vfs.NewMem()
	s := openSnapshots(f, fs)
	id, err := takeSnapshot(s, &smallMachine{fs: fs}, 5)
	if err != nil {
		f.Fatal(err)
	}
	_, reader, err := s.Open(id)
	if err != nil {
		f.Fatal(err)
	}
	original, err := io.ReadAll(reader)
	if err != nil {
		f.Fatal(err)
	}
	for _, piece := range []uint16{1, 13, 1000} {
		f.Add(original, piece)
	}
	header := func(text string) []byte {
		return append(binary.BigEndian.AppendUint32([]byte(streamMagic), uint32(len(text))), text...)
	}
	for _, text := range []string{`{}`, `null`, `[]`, `{"files":[{"name":"../x","size":1}]}`, `{"files":[{"name":"a","size":-1}]}`,
		`{"files":[{"name":"a","size":0},{"name":"a/b","size":0}]}`, `{"files":[{"name":"a","size":9223372036854775807}]}`} {
		f.Add(header(text), uint16(7))
	}
	f.Fuzz(func(t *testing.T, data []byte, piece uint16) {
		fs := vfs.NewMem()
		u := newUnpacker(fs, "outer/target")
		for part := range slices.Chunk(data, int(piece)+1) {
			if n, err := u.Write(part); err == nil && n != len(part) {
				t.Fatalf("%d of %d bytes were taken without an error", n, len(part))
			}
		}
		header, err := u.finish()
		u.abort()
		names, listErr := fs.List("outer")
		if listErr == nil && !slices.Equal(names, []string{"target"}) {
			t.Errorf("it wrote %v", names)
		}
		if err != nil {
			return
		}
		for _, file := range header.Files {
			info, err := fs.Stat(fs.PathJoin("outer/target", file.Name))
			if err != nil || info.Size() != file.Size {
				t.Errorf("%s is announced with %d bytes: %v", file.Name, file.Size, err)
			}
		}
	})
}

// testdata/snapshot.v1 is a stream from release 0.1. It must stay readable forever.
func TestGoldenStream(t *testing.T) {
	const path = "testdata/snapshot.v1"
	want := goldenPinset(t, vfs.NewMem(), "pinset")
	if *update {
		if err := os.WriteFile(path, goldenStream(t), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	stream, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	fs := vfs.NewMem()
	u := newUnpacker(fs, "snapshot")
	if _, err := u.Write(stream); err != nil {
		t.Fatal(err)
	}
	header, err := u.finish()
	if err != nil || header.MachineIndex != want.Applied() {
		t.Fatalf("index %d, %v", header.MachineIndex, err)
	}
	got := openPinset(t, fs, "restored")
	if err := got.Restore("snapshot"); err != nil {
		t.Fatal(err)
	}
	if hashOf(t, got) != hashOf(t, want) || got.Applied() != want.Applied() {
		t.Error("the pinset of the old snapshot is another one")
	}
	// A newer stream version is reported as such.
	newer := bytes.Clone(stream)
	newer[len(streamMagic)-1]++
	if _, err := newUnpacker(vfs.NewMem(), "x").Write(newer); err == nil || err.Error() != "receive snapshot: the snapshot has version 2, but this release supports version 1; "+
		"install the release that the sending peer runs" {
		t.Errorf("a newer stream: %v", err)
	}
}
