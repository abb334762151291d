package main

import (
	"context"
	"fmt"
	"math"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pinwait"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

func fetchingPeers(bytes ...uint64) api.GlobalPinInfo {
	info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"remote": {Status: api.StatusRemote}}}
	for i, n := range bytes {
		info.PeerMap[fmt.Sprint(i)] = api.PinInfoShort{Status: api.StatusPinning, Blocks: 1, Bytes: n}
	}
	return info
}

// Two peers fetch for ten seconds, at 2 and 1 MiB/s.
func TestWaitEstimate(t *testing.T) {
	for name, test := range map[string]struct {
		total    uint64 // 0: the request fails
		limit    int
		stalled  time.Duration
		want     string
		requests int
	}{
		"one copy":    {100 << 20, 1, 0, "20 MiB of about 100 MiB (20%), about 40s left", 1},
		"all copies":  {100 << 20, -1, 0, "10 MiB of about 100 MiB (10%), about 90s left", 1},
		"large":       {10 << 30, 2, 0, "10 MiB of about 10 GiB (0%), about 3h left", 1},
		"stalled":     {100 << 20, 1, rateDelay, "20 MiB of about 100 MiB (20%)", 1},
		"understated": {5 << 20, 1, 0, "", 1},
		"absurd":      {math.MaxUint64, 1, 0, "20 MiB of about 16 EiB (0%)", 1},
		"older peer":  {0, 1, time.Minute, "", sizeAttempts},
	} {
		synctest.Test(t, func(t *testing.T) {
			requests := 0
			e := &waitEstimate{pin: pinwait.Pin{Limit: test.limit}, stat: func(context.Context, string) (api.Entry, error) {
				if requests++; test.total == 0 {
					return api.Entry{}, api.ErrNotFound
				}
				return api.Entry{Size: test.total}, nil
			}}
			var got []string
			for second := range 11 + uint64(test.stalled/time.Second) {
				time.Sleep(time.Second)
				got = e.describe(t.Context(), fetchingPeers(min(second, 10)<<21, min(second, 10)<<20))
			}
			if synctest.Wait(); strings.Join(got, "\n") != test.want || requests != test.requests {
				t.Errorf("%s: %q after %d requests", name, got, requests)
			}
		})
	}
}

// declaredSize says that all content has 12 MiB.
type declaredSize struct {
	restapi.Content
	asked atomic.Int64
}

func (d *declaredSize) Stat(context.Context, api.Path) (api.Entry, error) {
	d.asked.Add(1)
	return api.Entry{Type: api.EntryDirectory, Size: 12 << 20}, nil
}

// waitWhileFetching adds a pin that stays at 3 MiB, and waits until the timeout or until a total is shown.
func waitWhileFetching(t *testing.T, content restapi.Content, terminal bool, args ...string) (code int, output string) {
	cluster := newFakeCluster()
	server := httptest.NewServer(restapi.New(cluster, cluster, restapi.Config{Content: content}))
	defer server.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out, width := &cancellingWriter{at: " of about ", cancel: cancel}, func() int { return 100 }
	p := &program{Screen: show.Screen{Out: out, Err: out, Terminal: terminal, Columns: width, ErrColumns: width}}
	code = p.run(ctx, append([]string{"cluster-ctl", "--host", server.URL, "pin", "add", "--name", "slow"}, args...))
	return code, out.text.String()
}

// cancellingWriter calls cancel when it gets a text.
type cancellingWriter struct {
	text   strings.Builder
	at     string
	cancel func()
}

func (w *cancellingWriter) Write(data []byte) (int, error) {
	if strings.Contains(string(data), w.at) {
		w.cancel()
	}
	return w.text.Write(data)
}

func TestWaitShowsTheTotal(t *testing.T) {
	slow.Test(t)
	id, list := rawCid(t, "large").String(), filepath.Join(t.TempDir(), "list")
	if err := os.WriteFile(list, []byte(id+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{id}, {"--from", list}} {
		content := new(declaredSize)
		_, out := waitWhileFetching(t, content, true, append([]string{"--wait-timeout", "20s"}, args...)...)
		if !strings.Contains(out, "  3.0 MiB of about 12 MiB (25%)\n") || content.asked.Load() != 1 {
			t.Errorf("%s: %d requests: %.600q", args, content.asked.Load(), out)
		}
	}
	content := new(declaredSize)
	for name, test := range map[string]struct {
		content  restapi.Content
		terminal bool
		mode     string
	}{"no terminal": {content, false, "recursive"}, "direct": {content, true, "direct"}, "older peer": {nil, true, "recursive"}} {
		code, out := waitWhileFetching(t, test.content, test.terminal, "--wait-timeout", "1500ms", "--mode", test.mode, id)
		if code != 62 || content.asked.Load() > 0 {
			t.Errorf("%s: exit code %d after %d requests: %.600q", name, code, content.asked.Load(), out)
		}
	}
}
