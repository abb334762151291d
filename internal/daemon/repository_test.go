package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// contents returns one block of each size class.
func contents(t *testing.T) (out []blocks.Block) {
	t.Helper()
	for i, size := range []int{10, 3000, 70_000, 300_000, 1 << 20} {
		data := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(data) // never fails
		c, err := cid.NewPrefixV1(cid.Raw, multihash.SHA2_256).Sum(data)
		if err != nil {
			t.Fatal(err)
		}
		b, err := blocks.NewBlockWithCid(data, c)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, b)
	}
	return out
}

// usedRepository returns a data directory whose embedded node has pinned contents.
func usedRepository(t *testing.T) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "peer")
	_, err := datadir.Bootstrap(dir)
	if err = errors.Join(err, datadir.WriteSettings(dir, map[string]any{"peername": "used", "ipfs.public": false})); err != nil {
		t.Fatal(err)
	}
	if err := runWith(t, dir, nil, func(d *Daemon) error {
		if err := d.node.PutBlocks(t.Context(), contents(t)); err != nil {
			return err
		}
		for _, b := range contents(t) {
			c := api.Cid{Cid: b.Cid()}
			if _, err := d.cluster.Pin(t.Context(), api.PinRequest{Cid: c, RequestID: c.String()}); err != nil {
				return err
			}
			for {
				info, _, err := d.tracker.Status(b.Cid())
				if err != nil || info.Status == api.StatusPinned {
					break
				}
				if !backoff.Sleep(t.Context(), 10*time.Millisecond) {
					return fmt.Errorf("%s is %s", c, info.Status)
				}
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return dir
}

// If a file in the IPFS repository is missing, empty, truncated or has a flipped bit, startup
// either fails with an error that names the file and a fix, or the peer keeps its pins, serves no
// wrong data and reports no incomplete pin as pinned (INV-BYTES). By default a sample is tested;
// HOLDFAST_SEED changes it, and HOLDFAST_EVERY_FILE=1 tests everything.
func TestFilesOfTheRepository(t *testing.T) {
	slow.Test(t)
	used := usedRepository(t)
	var files []string
	if err := filepath.WalkDir(filepath.Join(used, "ipfs"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			name, _ := filepath.Rel(used, path)
			files = append(files, name)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	type loss struct{ file, what string }
	var losses []loss
	for _, name := range files {
		for _, what := range []string{"missing", "empty", "first half", "one bit"} {
			losses = append(losses, loss{name, what})
		}
	}
	if os.Getenv("HOLDFAST_EVERY_FILE") == "" {
		seed := uint64(1) // fixed, for reproducibility
		if text := os.Getenv("HOLDFAST_SEED"); text != "" {
			if _, err := fmt.Sscan(text, &seed); err != nil {
				t.Fatal(err)
			}
		}
		t.Logf("HOLDFAST_SEED=%d", seed)
		rand.New(rand.NewPCG(seed, 0)).Shuffle(len(losses), func(i, j int) { losses[i], losses[j] = losses[j], losses[i] })
		bits := map[string]bool{} // by kind of file
		some := losses[:4:4]
		for _, l := range losses[4:] {
			if kind := kindOf(l.file); l.what == "one bit" && !bits[kind] {
				bits[kind] = true
				some = append(some, l)
			}
		}
		losses = some
	}
	for _, l := range losses {
		t.Run(l.file+" "+l.what, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "peer")
			if err := os.CopyFS(dir, os.DirFS(used)); err != nil {
				t.Fatal(err)
			}
			if err := lose(filepath.Join(dir, l.file), l.what); err != nil {
				t.Fatal(err)
			}
			if err := runWith(t, dir, nil, func(d *Daemon) error { return checkStatuses(t, d) }); err != nil {
				t.Logf("it says: %v", err)
				requireActionable(t, err, dir, l.file)
			}
		})
	}
}

// kindOf classifies a file by its name.
func kindOf(name string) string {
	if ext := filepath.Ext(name); len(ext) == len(".car") {
		return ext
	}
	return strings.TrimRight(filepath.Base(name), "0123456789")
}

func lose(path, what string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	switch {
	case what == "missing":
		return os.Remove(path)
	case what == "empty":
		data = nil
	case what == "first half":
		data = data[:len(data)/2]
	case len(data) > 0:
		data = slices.Clone(data)
		data[len(data)/2] ^= 0x04
	}
	return os.WriteFile(path, data, 0o600)
}

// checkStatuses verifies the peer's pin statuses against its blocks.
func checkStatuses(t *testing.T, d *Daemon) error {
	for _, b := range contents(t) {
		pin, err := d.cluster.Allocation(t.Context(), api.Cid{Cid: b.Cid()})
		if err != nil {
			t.Errorf("the pin of %d bytes is gone: %v", len(b.RawData()), err)
			continue
		}
		got, err := d.node.LocalBlock(t.Context(), b.Cid())
		if err == nil && !bytes.Equal(got, b.RawData()) {
			t.Errorf("of %d bytes it serves others", len(b.RawData()))
		}
		if err == nil {
			continue
		}
		t.Logf("%d bytes are lost: %v", len(b.RawData()), err)
		if missing, err := d.node.Check(t.Context(), pin, 0, nil); err == nil && !missing.Defined() {
			t.Error("and the node calls them whole")
		}
		if !notPinned(t, d, b.Cid()) {
			t.Error("and the pin is called pinned")
		}
	}
	return nil
}

// notPinned waits until a pin's status is no longer pinned.
func notPinned(t *testing.T, d *Daemon, c cid.Cid) bool {
	for range 3000 {
		if info, _, err := d.tracker.Status(c); err == nil && info.Status != api.StatusPinned {
			return true
		}
		if !backoff.Sleep(t.Context(), 10*time.Millisecond) {
			break
		}
	}
	return false
}
