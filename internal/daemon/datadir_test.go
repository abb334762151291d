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
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/logging"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// usedDataDir returns the data directory of a stopped bootstrap peer, with content in every file.
func usedDataDir(t *testing.T) datadir.Peer {
	t.Helper()
	used, err := datadir.Bootstrap(filepath.Join(t.TempDir(), "peer"))
	if err != nil {
		t.Fatal(err)
	}
	if err := datadir.WriteSettings(used.Dir, map[string]any{"peername": "used"}); err != nil {
		t.Fatal(err)
	}
	if problem := runDataDir(t, used.Dir, func(d *Daemon) error {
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

// runDataDir starts the peer in dir as cluster-service does, calls do, and stops it. It returns the
// startup error.
func runDataDir(t *testing.T, dir string, do func(*Daemon) error) error {
	t.Helper()
	return runWith(t, dir, func(of datadir.Peer, wanted contract.Wanted) (Node, error) {
		return fake.New(fake.Config{World: fake.NewWorld(0), Disk: fake.NewDisk(of.Identity.ID), Wanted: wanted})
	}, do)
}

// runWith is runDataDir with a custom IPFS node; nil selects the embedded one.
func runWith(t *testing.T, dir string, node func(of datadir.Peer, wanted contract.Wanted) (Node, error), do func(*Daemon) error) error {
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
	seams := Seams{TuneRaft: func(c *consensus.Config) {
		c.SnapshotThreshold, c.SnapshotInterval = 8, 50*time.Millisecond
		c.HeartbeatTimeout = 50 * time.Millisecond // single peer
	}}
	if node != nil {
		seams.Node = func(wanted contract.Wanted) (Node, error) { return node(loaded, wanted) }
	}
	d, err := New(Options{Peer: loaded, Config: effective.Config, Seams: seams})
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

// If a file in the data directory is missing, empty, truncated or has a flipped bit, startup either
// fails with an error that names the file and a fix, or the peer is unchanged. It never gets
// another identity or cluster, loses pins or forgets its vote.
func TestCorruptDataDirFiles(t *testing.T) {
	used := usedDataDir(t)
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
	// These cannot be reconstructed.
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
				if !must[name] { // these cases start a peer
					slow.Test(t)
				}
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
				err = runDataDir(t, dir, func(d *Daemon) error { return sameAs(t, d, used) })
				if must[name] && err == nil {
					t.Error("nothing is said of it")
				}
				if err != nil {
					t.Logf("it says: %v", err)
					requireActionable(t, err, dir, name)
				}
			})
		}
	}
}

// sameAs reports how a restarted peer differs from the original.
func sameAs(t *testing.T, d *Daemon, used datadir.Peer) error {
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

// requireActionable checks that an error names the file or its directory, and a fix.
func requireActionable(t *testing.T, err error, dir, name string) {
	t.Helper()
	text := err.Error()
	part := strings.Split(filepath.ToSlash(name), "/")[0]
	if !strings.Contains(text, filepath.Join(dir, name)) && !strings.Contains(text, filepath.Join(dir, part)) {
		t.Errorf("does not name %s", name)
	}
	for _, remedy := range []string{"restore", "remove", "join again", "config show", "move the"} {
		if strings.Contains(text, remedy) {
			return
		}
	}
	t.Error("does not say what to do")
}

// No command creates a new identity or cluster in a used data directory.
func TestNoNewPeerInUsedDataDir(t *testing.T) {
	used := usedDataDir(t)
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
			"init":   func() error { _, err := datadir.Bootstrap(lost); return err },
			"join":   func() error { _, err := datadir.EnsureIdentity(lost); return err },
			"daemon --init": func() error {
				_, err := join.Enter(t.Context(), lost, d, c, api.Version{}, logging.New(logging.ParseLevel("error"), "text", t.Output()))
				return err
			},
		} {
			if err := enter(); err == nil {
				t.Errorf("%s without %s: nothing is said of it", way, name)
			} else {
				requireActionable(t, err, lost, name)
			}
		}
		if _, err := os.Stat(filepath.Join(lost, name)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("there is another %s: %v", name, err)
		}
	}
}

// The reason for a failed exit is available until the next start.
func TestExitReasonIsRecorded(t *testing.T) {
	used := usedDataDir(t)
	path := filepath.Join(used.Dir, "raft", "vote.json")
	vote, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, vote[:len(vote)/2], 0o600); err != nil {
		t.Fatal(err)
	}
	if err := runDataDir(t, used.Dir, func(*Daemon) error { return nil }); err == nil {
		t.Fatal("it runs with half a vote")
	}
	if err := admin.CheckReady(t.Context(), used.Dir); api.CodeOf(err) != api.CodeUnavailable || !strings.Contains(err.Error(), path) {
		t.Errorf("who asks for it hears: %v", err)
	}
	if err := os.WriteFile(path, vote, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := runDataDir(t, used.Dir, func(*Daemon) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if end, ok := datadir.LastExit(used.Dir); ok {
		t.Errorf("after a clean stop it tells of %+v", end)
	}
}
