package sickness

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestSuspendedProcessIsNoStalledDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLocal()
		done := l.TimeWrite("/data")
		if time.Sleep(time.Hour); l.Stalled() {
			t.Error("time without readings counts")
		}
		if time.Sleep(maxStep); !l.Stalled() || l.Vitals().DiskPath != "/data" {
			t.Errorf("while the write waits: %+v", l.Vitals())
		}
		if done(); l.Stalled() || l.Vitals().DiskSlowest != diskLimit {
			t.Errorf("after the write: %+v", l.Vitals())
		}
		if time.Sleep(slowMemory); l.Vitals().DiskSlowest != 0 {
			t.Error("the slow write is still reported")
		}
	})
}

func TestTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Table
		table.Update(slices.Values([]*api.PeerView{
			{Report: api.PeerReport{Peer: "a", IPFS: "node a"}, Sick: &api.Sickness{Cause: api.CauseSickLinks}},
			{Report: api.PeerReport{Peer: "b", IPFS: "node b"}},
		}))
		if table.Answered("a", Blocks); !table.Avoids("node a", Blocks) || !errors.Is(table.Err("a"), ErrSlow) {
			t.Error("a sick peer is not avoided")
		}
		if table.Failed("node b", Blocks); !table.Avoids("b", Blocks) || table.Avoids("b", Calls) || table.Err("b") != nil {
			t.Error("a failure must count for the member, and only on its channel")
		}
		if time.Sleep(Blocks.Cooldown()); table.Avoids("b", Blocks) {
			t.Error("the failure does not expire")
		}
	})
}

func TestHeavyReadsExcuseSlowWrites(t *testing.T) {
	for perRound, want := range map[uint64]time.Duration{1 << 20: 2 * time.Second, BusyBytes: 0} {
		synctest.Test(t, func(t *testing.T) {
			l := NewLocal()
			for round := range uint64(8) {
				l.NoteReads(round * perRound)
				done := l.TimeWrite("/data")
				time.Sleep(2 * time.Second)
				done()
			}
			if got := l.Vitals().SlowWrite; got != want {
				t.Errorf("with reads of %d bytes: %s, want %s", perRound, got, want)
			}
		})
	}
}
