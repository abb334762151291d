package logging

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Raft's messages are lowered by one level and rate-limited. A connection error is a warning only
// once it has persisted.
func TestForRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		logger := ForRaft(New(ParseLevel("info"), "text", &out))
		for range 600 {
			logger.Error("failed to heartbeat to", "peer", "a")
			time.Sleep(100 * time.Millisecond)
		}
		logger.Error("something else")
		logger.Info("chatter")
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		want := []string{`INFO msg="failed to heartbeat`, `WARN msg="failed to heartbeat`, `WARN msg="something else`}
		if !slices.EqualFunc(lines, want, strings.Contains) {
			t.Errorf("got %s", &out)
		}
	})
}

// Isolated connection errors, as from restarts of other peers, never appear at level warn.
func TestForRaftHidesTransientErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		logger := ForRaft(New(ParseLevel("warn"), "text", &out))
		for range 10 {
			logger.Error("failed to flush response")
			time.Sleep(streakGap)
		}
		if out.Len() > 0 {
			t.Errorf("got %s", &out)
		}
	})
}
