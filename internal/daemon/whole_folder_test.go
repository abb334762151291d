package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/admin"
	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// usedFolder is the folder of a peer that began a cluster, was stopped, and has
// something in every file.
func usedFolder(t *testing.T) datadir.Folder {
	t.Helper()
	used, err := datadir.Found(filepath.Join(t.TempDir(), "peer"))
	if err != nil {
		t.Fatal(err)
	}
	if err := datadir.WriteSettings(used.Dir, map[string]any{"peername": "used"}); err != nil {
		t.Fatal(err)
	}
	if problem := runFolder(t, used.Dir, func(d *Daemon) error {
		for i := range 30 {
			pin := api.PinRequest{Cid: numbered(t, i), RequestID: fmt.Sprint(i)}
			if _, err := d.cluster.Pin(t.Context(), pin); err != nil {
				return err
			}
		}
		snapshots := filepath.Join(used.Dir, "raft", "snapshots")
		for {
			if made, err := os.ReadDir(snapshots); err == nil && len(made) > 0 {
				return nil
			}
			if !backoff.Sleep(t.Context(), 10*time.Millisecond) {
				return t.Context().Err()
			}
		}
	}); problem != nil {
		t.Fatal(problem)
	}
	if used, err = datadir.Load(used.Dir); err != nil {
		t.Fatal(err)
	}
	return used
}

func numbered(t *testing.T, i int) api.Cid {
	t.Helper()
	sum, err := multihash.Sum(fmt.Append(nil, i), multihash.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	return api.Cid{Cid: cid.NewCidV1(cid.Raw, sum)}
}

// runFolder starts the peer of a folder as cluster-service does, does something
// and stops it. The error is why it did not start.
func runFolder(t *testing.T, dir string, do func(*Daemon) error) error {
	t.Helper()
	return runWith(t, dir, func(of datadir.Folder, wanted contract.Wanted) (Node, error) {
		return fake.New(fake.Config{World: fake.NewWorld(0), Disk: fake.NewDisk(of.Identity.ID), Wanted: wanted})
	}, do)
}

// runWith is runFolder with another IPFS node; nil: the embedded one, by the settings.
func runWith(t *testing.T, dir string, node func(of datadir.Folder, wanted contract.Wanted) (Node, error), do func(*Daemon) error) error {
	t.Helper()
	effective, err := config.Load(filepath.Join(dir, datadir.ConfigFile), func(string) (string, bool) { return "", false }, map[string]string{
		"cluster.listen": "/ip4/127.0.0.1/tcp/0", "restapi.listen": "/ip4/127.0.0.1/tcp/0", "ipfsproxy.listen": "/ip4/127.0.0.1/tcp/0",
		"pinsvc.listen": "/ip4/127.0.0.1/tcp/0", "ipfs.swarm": "/ip4/127.0.0.1/tcp/0", "ipfs.gateway_listen": "/ip4/127.0.0.1/tcp/0", "disk.reserve": "0"})
	if err != nil {
		return err
	}
	loaded, err := datadir.Load(dir)
	if err != nil {
		return err
	}
	seams := Seams{Pace: func(c *consensus.Config) {
		c.SnapshotThreshold, c.SnapshotInterval = 8, 50*time.Millisecond
		c.HeartbeatTimeout = 50 * time.Millisecond // there is nobody else
	}}
	if node != nil {
		seams.Node = func(wanted contract.Wanted) (Node, error) { return node(loaded, wanted) }
	}
	d, err := New(Options{Folder: loaded, Config: effective.Config, Seams: seams})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- d.Run(ctx) }()
	select {
	case <-d.Ready():
	case err := <-done:
		return err
	}
	problem := do(d)
	cancel()
	return errors.Join(problem, <-done)
}

// A file of the folder that is missing, empty, cut or has another bit is an
// error that names the file or its folder and says what to do, or the peer is
// the one that it was: never another peer, another cluster, a pinset with less,
// or one that has forgotten its vote.
func TestEveryFileOfTheFolder(t *testing.T) {
	used := usedFolder(t)
	var files []string
	err := filepath.WalkDir(used.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			name, _ := filepath.Rel(used.Dir, path)
			files = append(files, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"identity.json", "cluster.json", "format", datadir.ConfigFile, "raft/vote.json"} {
		if !slices.Contains(files, name) {
			t.Fatalf("%s is not among %v", name, files)
		}
	}
	// Nothing else can tell what was in them.
	must := map[string]bool{"identity.json": true, "cluster.json": true, datadir.ConfigFile: true, "raft/vote.json": true}
	for _, name := range files {
		data, err := os.ReadFile(filepath.Join(used.Dir, name))
		if err != nil {
			t.Fatal(err)
		}
		flipped := slices.Clone(data)
		if len(data) > 0 {
			flipped[len(data)/2] ^= 0x04
		}
		for what, now := range map[string][]byte{"missing": nil, "empty": {}, "first half": data[:len(data)/2], "one bit": flipped} {
			if what != "missing" && slices.Equal(now, data) {
				continue // there is nothing to lose
			}
			t.Run(name+" "+what, func(t *testing.T) {
				t.Parallel()
				dir := filepath.Join(t.TempDir(), "peer")
				if err := os.CopyFS(dir, os.DirFS(used.Dir)); err != nil {
					t.Fatal(err)
				}
				var err error
				if what == "missing" {
					err = os.Remove(filepath.Join(dir, name))
				} else {
					err = os.WriteFile(filepath.Join(dir, name), now, 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
				err = runFolder(t, dir, func(d *Daemon) error { return sameAs(t, d, used) })
				if must[name] && err == nil {
					t.Error("nothing is said of it")
				}
				if err != nil {
					t.Logf("it says: %v", err)
					tells(t, err, dir, name)
				}
			})
		}
	}
}

// sameAs says how a peer that has started differs from the one that was stopped.
func sameAs(t *testing.T, d *Daemon, used datadir.Folder) error {
	if d.ID() != used.Identity.ID {
		t.Errorf("it is another peer: %s", d.ID())
	}
	info, err := datadir.LoadClusterInfo(d.opts.Dir)
	if err != nil || info.ID != used.Cluster.ID || string(info.Secret) != string(used.Cluster.Secret) || !info.Founded {
		t.Errorf("it is of another cluster: %+v, %v", info, err)
	}
	for i := range 30 {
		if _, err := d.cluster.Allocation(t.Context(), numbered(t, i)); err != nil {
			t.Errorf("pin %d is gone: %v", i, err)
		}
	}
	if term := d.log.Stats().Term; term < 2 {
		t.Errorf("it is in term %d again", term)
	}
	return nil
}

// tells checks that an error names the file, or the folder of it, and a remedy.
func tells(t *testing.T, err error, dir, name string) {
	t.Helper()
	text := err.Error()
	part := strings.Split(filepath.ToSlash(name), "/")[0]
	if !strings.Contains(text, filepath.Join(dir, name)) && !strings.Contains(text, filepath.Join(dir, part)) {
		t.Errorf("does not name %s", name)
	}
	for _, remedy := range []string{"restore", "remove", "join again", "config show", "move the whole"} {
		if strings.Contains(text, remedy) {
			return
		}
	}
	t.Error("does not say what to do")
}

// With another identity or in another cluster, a peer would go on with what is
// not its own; so no way in makes one where one was.
func TestNoNewPeerOnAnOldFolder(t *testing.T) {
	used := usedFolder(t)
	for _, name := range []string{"identity.json", "cluster.json"} {
		lost := filepath.Join(t.TempDir(), "peer")
		if err := os.CopyFS(lost, os.DirFS(used.Dir)); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(filepath.Join(lost, name)); err != nil {
			t.Fatal(err)
		}
		c := config.New()
		c.PeerName, c.ClusterListen = "used", []string{"/ip4/127.0.0.1/tcp/0"}
		d := join.Deployment{Secret: join.NewSecret(), Founder: "used", Join: []string{"/ip4/127.0.0.1/tcp/1"}}
		for way, enter := range map[string]func() error{
			"daemon": func() error { _, err := datadir.Load(lost); return err },
			"init":   func() error { _, err := datadir.Found(lost); return err },
			"join":   func() error { _, err := datadir.EnsureIdentity(lost); return err },
			"daemon --init": func() error {
				_, err := join.Enter(t.Context(), lost, d, c, api.Version{}, NewLogger("error", "text", t.Output()))
				return err
			},
		} {
			if err := enter(); err == nil {
				t.Errorf("%s without %s: nothing is said of it", way, name)
			} else {
				tells(t, err, lost, name)
			}
		}
		if _, err := os.Stat(filepath.Join(lost, name)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("there is another %s: %v", name, err)
		}
	}
}

// A peer that ends by itself leaves the reason to those who ask for it, until it
// runs again.
func TestEndIsTold(t *testing.T) {
	used := usedFolder(t)
	path := filepath.Join(used.Dir, "raft", "vote.json")
	vote, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, vote[:len(vote)/2], 0o600); err != nil {
		t.Fatal(err)
	}
	if err := runFolder(t, used.Dir, func(*Daemon) error { return nil }); err == nil {
		t.Fatal("it runs with half a vote")
	}
	if err := admin.AskReady(t.Context(), used.Dir); api.CodeOf(err) != api.CodeUnavailable || !strings.Contains(err.Error(), path) {
		t.Errorf("who asks for it hears: %v", err)
	}
	if err := os.WriteFile(path, vote, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := runFolder(t, used.Dir, func(*Daemon) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if end, ok := datadir.LastExit(used.Dir); ok {
		t.Errorf("after a clean stop it tells of %+v", end)
	}
}
