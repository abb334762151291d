package admin

import (
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// The admin socket is in the data directory, however long its path.
func TestAdminSocketOfALongPath(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	for _, length := range []int{10, 200} {
		dir := filepath.Join(t.TempDir(), strings.Repeat("d", length))
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			done <- serve(ctx, dir, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
		}()
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		var err error
		for limit := time.Now().Add(10 * time.Second); time.Now().Before(limit); <-tick.C {
			if err = CheckAlive(ctx, dir); err == nil {
				break
			}
		}
		if err != nil {
			t.Errorf("%d: %v", length, err)
		}
		info, err := os.Lstat(filepath.Join(dir, datadir.SocketFile))
		if err != nil || info.Mode() != os.ModeSocket|0o600 {
			t.Errorf("%d: %v, %v", length, info, err)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if _, err := os.Lstat(filepath.Join(dir, datadir.SocketFile)); !os.IsNotExist(err) {
			t.Errorf("%d: the socket is left: %v", length, err)
		}
		if err := CheckAlive(t.Context(), dir); api.CodeOf(err) != api.CodeUnavailable {
			t.Errorf("%d: %v", length, err)
		}
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("in the temporary folder: %v, %v", left, err)
	}
}

// Only the caller's user, the directory's owner and root may serve the socket.
func TestMayServe(t *testing.T) {
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := net.Dial("unix", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if uid, known, err := peerUser(c); err != nil || known && int(uid) != os.Getuid() {
		t.Errorf("user %d, %v, %v", uid, known, err)
	}
	for _, test := range []struct {
		uid, owner, caller uint32
		want               bool
	}{{1000, 1000, 0, true}, {0, 1000, 1000, true}, {65532, 0, 65532, true}, {1001, 1000, 1000, false}, {1001, 0, 65532, false}, {1001, 0, 0, false}} {
		if mayServe(test.uid, test.owner, test.caller) != test.want {
			t.Errorf("%+v", test)
		}
	}
}

func TestFrozenPeerIsNotCalledStopped(t *testing.T) {
	dir := t.TempDir()
	listener, err := net.Listen("unix", filepath.Join(dir, datadir.SocketFile)) // the kernel accepts for a frozen process
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := CheckReady(ctx, dir); api.CodeOf(err) != api.CodeUnavailable || !strings.Contains(err.Error(), "did not answer in time") {
		t.Error(err)
	}
}
