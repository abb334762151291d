package main

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/dirsync"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// lockedText collects what a timer writes while the test reads it. Sleeping does not order the two.
type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(data []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(data)
}

func (l *lockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func TestSyncSaysThatItWaitsForThePeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out lockedText
		var options dirsync.Options
		done := (&program{Screen: show.Screen{Err: &out}}).showSync(&options, false)
		after := func(step string, pause time.Duration, notices int) {
			time.Sleep(pause)
			if synctest.Wait(); strings.Count(out.String(), silenceNotice) != notices {
				t.Errorf("%s: %q, want %d notices", step, &out, notices)
			}
		}
		options.Asking()
		for range 5 {
			options.Progress(dirsync.Progress{Sending: true})
			after("while it sends", silenceLimit/2, 0)
		}
		after("after the last block", time.Hour, 1)
		options.Asking()
		options.Progress(dirsync.Progress{})
		after("while it reads again", time.Hour, 1)
		options.Asking()
		done()
		after("after the end", time.Hour, 1)
	})
}
