package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

func TestStopWhileWaitingToStart(t *testing.T) {
	t.Setenv("IPFS_PATH", "") // the daemon sets it
	t.Setenv("CLUSTER_SECRET", join.NewSecret().String())
	locked := t.TempDir()
	mustRun(t, "init", "--dir", locked)
	unlock, err := datadir.Lock(locked)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unlock() }()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	stopped := func(args ...string) error {
		p := program{streams{nil, io.Discard, io.Discard}, environment{os.LookupEnv, os.Environ}}
		return p.run(ctx, append([]string{"cluster-service", "daemon", "--set", "cluster.listen=/ip4/127.0.0.1/tcp/0"}, args...))
	}
	fresh := filepath.Join(t.TempDir(), "peer")
	for _, args := range [][]string{{"--dir", locked}, {"--dir", locked, "--init"}, {"--dir", fresh, "--init", "--join", "/ip4/127.0.0.1/tcp/0"}} {
		if err := stopped(args...); err != nil {
			t.Errorf("%v: %v", args, err)
		}
	}
	if stopped("--dir", fresh, "--init") == nil {
		t.Error("the stop hid that --join is missing")
	}
}
