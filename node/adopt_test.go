package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/filestore"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	lockfile "github.com/ipfs/go-fs-lock"
	kubo "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/coreapi"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/repo/fsrepo"
	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"
	"github.com/syndtr/goleveldb/leveldb/util"

	"github.com/holdfast-ipfs/holdfast/api"
)

// kuboRepo creates a repository as 'ipfs init' does, with a Kubo profile.
func kuboRepo(t *testing.T, profile string) string {
	t.Helper()
	if err := registerDatastores(); err != nil {
		t.Fatal(err)
	}
	identity, err := kubo.CreateIdentity(io.Discard, []options.KeyGenerateOption{options.Key.Type(options.Ed25519Key)})
	if err != nil {
		t.Fatal(err)
	}
	k, err := kubo.InitWithIdentity(identity)
	if err == nil && profile != "" {
		err = kubo.Profiles[profile].Transform(k)
	}
	if err != nil {
		t.Fatal(err)
	}
	k.Addresses.Swarm = []string{"/ip4/0.0.0.0/tcp/4011"}
	dir := t.TempDir()
	if err := fsrepo.Init(dir, k); err != nil {
		t.Fatal(err)
	}
	return dir
}

// withKubo opens a repository with plain Kubo.
func withKubo(t *testing.T, dir string, do func(ctx context.Context, node *core.IpfsNode)) {
	t.Helper()
	repo, err := fsrepo.Open(dir)
	if err != nil {
		t.Fatalf("Kubo cannot open the repository: %v", err)
	}
	node, err := core.NewNode(t.Context(), &core.BuildCfg{Repo: repo})
	if err != nil {
		t.Fatalf("Kubo cannot start: %v", err)
	}
	do(t.Context(), node)
	if err := node.Close(); err != nil {
		t.Error(err)
	}
}

// kuboPin adds a file and pins it under a name.
func kuboPin(t *testing.T, ctx context.Context, node *core.IpfsNode, name string, recursive bool) cid.Cid {
	t.Helper()
	ipfs, err := coreapi.NewCoreAPI(node)
	if err != nil {
		t.Fatal(err)
	}
	p, err := ipfs.Unixfs().Add(ctx, files.NewBytesFile([]byte(strings.Repeat(name, 200_000))), options.Unixfs.Pin(false, ""))
	if err == nil {
		err = ipfs.Pin().Add(ctx, p, options.Pin.Name(name), options.Pin.Recursive(recursive))
	}
	if err != nil {
		t.Fatal(err)
	}
	return p.RootCid()
}

// pinsOfKubo are the pins that Kubo lists, by name.
func pinsOfKubo(t *testing.T, dir string) map[string]cid.Cid {
	out := map[string]cid.Cid{}
	withKubo(t, dir, func(ctx context.Context, node *core.IpfsNode) {
		for pin := range node.Pinning.RecursiveKeys(ctx, true) {
			out[pin.Pin.Name] = pin.Pin.Key
		}
		for pin := range node.Pinning.DirectKeys(ctx, true) {
			out[pin.Pin.Name] = pin.Pin.Key
		}
	})
	return out
}

// failToStart starts a node that can listen nowhere.
func failToStart(t *testing.T, c Config) {
	t.Helper()
	c.SwarmListen = []string{"/ip4/192.0.2.1/tcp/1"} // not a local address
	n, err := New(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Run(t.Context()); err == nil {
		t.Fatal("a node starts that can listen nowhere")
	}
}

// A Kubo repository is used in place with its key and pins, even after a failed start, and Kubo can
// open it again.
func TestAdoptRepository(t *testing.T) {
	for _, profile := range []string{"", "flatfs-measure", "pebbleds", "pebbleds-measure"} {
		t.Run(profile, func(t *testing.T) {
			dir := kuboRepo(t, profile)
			pins := map[string]cid.Cid{}
			withKubo(t, dir, func(ctx context.Context, node *core.IpfsNode) {
				pins["whole"], pins["block"] = kuboPin(t, ctx, node, "whole", true), kuboPin(t, ctx, node, "block", false)
			})
			found, err := Inspect(t.Context(), dir)
			if err != nil {
				t.Fatal(err)
			}
			if id, err := readPeerID(dir); err != nil || found.ID != id || found.Pins != 2 || len(found.Listen) != 1 || found.Private {
				t.Errorf("found %+v in the repository of %s (%v)", found, id, err)
			}

			c := testConfig(t)
			c.Dir = dir
			failToStart(t, c)
			if got := pinsOfKubo(t, dir); !maps.Equal(got, pins) {
				t.Errorf("after a start that failed Kubo has pins %v, want %v", got, pins)
			}

			n, stop := startStoppable(t, c)
			shown := map[string]cid.Cid{}
			for pin, err := range n.UserPins(t.Context()) {
				if err != nil {
					t.Fatal(err)
				}
				shown[pin.Name] = pin.Cid.Cid
			}
			if n.ID() != found.ID || !maps.Equal(shown, pins) {
				t.Errorf("node %s shows pins %v, want %v", n.ID(), shown, pins)
			}
			if has, missing, err := n.Complete(t.Context(), dataPin(pins["whole"])); err != nil || !has {
				t.Errorf("block %s is not there: %v", missing, err)
			}
			if k, err := n.ops.open.core.Repo.Config(); err != nil || profile == "" && enableFlatfsSync(k.Datastore.Spec) {
				t.Errorf("blocks are not synced: %v", err)
			}
			if one := n.ops.open.store.SharedLog(); one != strings.HasPrefix(profile, "pebbleds") {
				t.Errorf("blocks and pins are in one log: %v", one)
			}
			// The cluster takes over one of the pins.
			if err := n.Pin(t.Context(), []api.Pin{dataPin(pins["whole"])}); err != nil {
				t.Fatal(err)
			}
			if _, err := n.DropUserPins(t.Context(), []cid.Cid{pins["whole"]}); err != nil {
				t.Fatal(err)
			}
			stop()
			pins[clusterPinName] = pins["whole"]
			delete(pins, "whole")
			if got := pinsOfKubo(t, dir); !maps.Equal(got, pins) {
				t.Errorf("Kubo has pins %v, want %v", got, pins)
			}
		})
	}
}

// TestCannotAdopt checks the errors for unusable repositories.
func TestCannotAdopt(t *testing.T) {
	write := func(t *testing.T, dir, name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []struct {
		name string
		make func(t *testing.T, dir string)
		code api.Code
		says string
	}{
		{"in use", func(t *testing.T, dir string) {
			lock, err := lockfile.Lock(dir, fsrepo.LockFile)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { lock.Close() })
		}, api.CodeConflict, "shutdown"},
		{"old", func(t *testing.T, dir string) { write(t, dir, "version", "15\n") }, api.CodeUnsupported, "repo migrate --to=18'"},
		{"new", func(t *testing.T, dir string) { write(t, dir, "version", "99\n") }, api.CodeUnsupported, "--allow-downgrade"},
		{"badger", func(t *testing.T, dir string) {
			write(t, dir, specFile, `{"path":"badgerds","type":"badgerds"}`)
		}, api.CodeUnsupported, "import-pins --from URL"},
		{"files elsewhere", func(t *testing.T, dir string) {
			withKubo(t, dir, func(ctx context.Context, node *core.IpfsNode) {
				if err := node.Repo.Datastore().Put(ctx, filestore.FilestorePrefix.ChildString("A"), []byte("x")); err != nil {
					t.Fatal(err)
				}
			})
		}, api.CodeUnsupported, "ipfs filestore ls"},
		{"none", func(t *testing.T, dir string) {
			if err := os.Remove(filepath.Join(dir, "config")); err != nil {
				t.Fatal(err)
			}
		}, api.CodeNotFound, "not an IPFS repository"},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := kuboRepo(t, "")
			test.make(t, dir)
			_, err := Inspect(t.Context(), dir)
			if api.CodeOf(err) != test.code || !strings.Contains(err.Error(), test.says) {
				t.Errorf("%s: %v; want %s with %q", api.CodeOf(err), err, test.code, test.says)
			}
		})
	}
}

// An unreadable LevelDB table must fail the pin listing, or GC would treat the remaining pins as
// garbage. (INV-PINNED)
func TestGCFailsOnCorruptLevelDB(t *testing.T) {
	dir := kuboRepo(t, "")
	var pinned []cid.Cid
	withKubo(t, dir, func(ctx context.Context, node *core.IpfsNode) {
		for i := range 150 {
			b := rawBlock(t, fmt.Append(nil, "the user's ", i))
			if err := errors.Join(node.Blockstore.Put(ctx, b), node.Pinning.PinWithMode(ctx, b.Cid(), pinner.Recursive, "")); err != nil {
				t.Fatal(err)
			}
			pinned = append(pinned, b.Cid())
		}
	})
	db, err := leveldb.OpenFile(filepath.Join(dir, "datastore"), &opt.Options{Compression: opt.NoCompression})
	if err == nil {
		err = errors.Join(db.CompactRange(util.Range{}), db.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	tables, _ := filepath.Glob(filepath.Join(dir, "datastore", "*.ldb")) // the pattern is valid
	for _, table := range tables {
		data, err := os.ReadFile(table)
		if at := bytes.Index(data, []byte("cidRindex")); at >= 0 {
			data[at+7000] ^= 1 // the index has twice as many bytes
			err = os.WriteFile(table, data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	c := testConfig(t)
	c.Dir = dir
	n := start(t, c)
	if err := n.GC(t.Context(), nil); err == nil {
		t.Error("a collection did not notice")
	}
	for _, c := range pinned {
		if _, err := n.ops.open.read(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
}
