package dev

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// TestCleanStartAndStop checks that bootstrap, join, shutdown and restart log no warning.
func TestCleanStartAndStop(t *testing.T) {
	for _, peers := range []int{1, 3} {
		t.Run(fmt.Sprint(peers, " peers"), func(t *testing.T) {
			if peers > 1 {
				slow.Test(t)
			}
			var log bytes.Buffer // written under the handler's lock
			opts := Options{
				Peers:       peers,
				Dir:         t.TempDir(),
				Shift:       freeShift(t, peers),
				Logger:      slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})),
				Environment: func(string) (string, bool) { return "", false },
			}
			for range 2 {
				c, err := New(opts)
				if err != nil {
					t.Fatal(err)
				}
				ctx, stop := context.WithCancel(t.Context())
				err = c.Run(ctx, func(peers []Peer) {
					defer stop()
					// A token is committed after the first leader's own entries, which a stop would interrupt.
					if _, err := admin.CreateToken(ctx, peers[0].Dir, time.Minute); err != nil {
						t.Error(err)
					}
				})
				stop()
				if err != nil {
					t.Fatal(err)
				}
			}
			for line := range strings.Lines(log.String()) {
				if !strings.Contains(line, "open file limit") { // depends on the machine
					t.Error(line)
				}
			}
		})
	}
}
