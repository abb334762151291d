package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/dirsync"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestSyncSaysThatItWaitsForThePeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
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
