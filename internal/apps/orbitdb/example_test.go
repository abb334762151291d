package orbitdb

import (
	"bytes"
	"os"
	"strings"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/holdfast-ipfs/holdfast/internal/testing/orbitlog"
)

// TestExampleDatabase checks the files of examples/orbitdb, or with UPDATE_REFERENCES=1 writes them.
func TestExampleDatabase(t *testing.T) {
	var written []blocks.Block
	log := orbitlog.Store(func(b blocks.Block) { written = append(written, b) }).Database("notes", "keyvalue", ann.ID)
	names := strings.Join([]string{log.Address, log.Fill(ann, 3), log.Fill(ann, 2), log.Fill(bob, 1)}, " ") + "\n"
	var archive bytes.Buffer
	out, err := storage.NewWritable(&archive, []cid.Cid{mustHash(log.Address).cid(cid.DagCBOR)}, car.WriteAsCarV1(true))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range written {
		if err := out.Put(t.Context(), b.Cid().KeyString(), b.RawData()); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string][]byte{"notes.car": archive.Bytes(), "notes.txt": []byte(names)} {
		path := "../../../examples/orbitdb/" + name
		if os.Getenv("UPDATE_REFERENCES") != "" {
			if err := os.WriteFile(path, want, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is out of date (%v); run this test with UPDATE_REFERENCES=1", path, err)
		}
	}
}
