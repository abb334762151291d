package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
)

// An unreadable vote is an error, never a different or missing vote.
func TestStableReadFaults(t *testing.T) {
	mem := crashableDir(t)
	s, err := NewStable(mem, "/data/vote")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(vote(s, 1234567, "candidate"), s.SetUint64([]byte(keyCurrentTerm), 1234567)); err != nil {
		t.Fatal(err)
	}
	right := func(s *Stable) bool {
		term, _ := s.GetUint64([]byte(keyVoteTerm))
		current, _ := s.GetUint64([]byte(keyCurrentTerm))
		candidate, _ := s.Get([]byte(keyVoteCandidate))
		return term == 1234567 && current == 1234567 && string(candidate) == "candidate"
	}
	fs := faultfs.New(mem)
	faultfs.EachRead(func(plan faultfs.Plan) bool {
		fs.Set(plan)
		got, err := NewStable(fs, "/data/vote")
		_, hits := fs.Counts()
		if err == nil && !right(got) {
			t.Errorf("INV-TERM: read %d with %s gave another vote", plan.After, plan.Kind)
		}
		return hits > 0
	})
	data, err := atomicfile.Read(mem, "/data/vote")
	if err != nil {
		t.Fatal(err)
	}
	for i := range len(data) * 8 {
		wrong := bytes.Clone(data)
		wrong[i/8] ^= 1 << (i % 8)
		if err := atomicfile.Create(mem, "/data/other", wrong); err != nil {
			t.Fatal(err)
		}
		if got, err := NewStable(mem, "/data/other"); err == nil && !right(got) {
			t.Errorf("INV-TERM: with bit %d of %s wrong it is another vote", i, data)
		}
	}
}

// A vote file of an older release, without a checksum, is accepted.
func TestStableWithoutChecksum(t *testing.T) {
	fs := crashableDir(t)
	if err := atomicfile.Create(fs, "/data/vote", []byte(`{"version":1,"numbers":{"LastVoteTerm":5},"bytes":{"LastVoteCand":"YQ=="}}`)); err != nil {
		t.Fatal(err)
	}
	s, err := NewStable(fs, "/data/vote")
	if err != nil {
		t.Fatal(err)
	}
	wantVote(t, s, 5, "a")
}

// Corrupt log entries are errors. raft-wal treats an unreadable frame as the end of the log;
// recover detects that the log is shorter than the state.
func TestCorruptLogFile(t *testing.T) {
	dir := t.TempDir()
	logs, _, closeStores, err := OpenStores(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	const entries = 6
	data := func(index uint64) []byte { return bytes.Repeat([]byte{byte(index)}, 100) }
	for index := uint64(1); index <= entries; index++ {
		if err := logs.StoreLog(&raft.Log{Index: index, Term: 3, Type: raft.LogCommand, Data: data(index)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := closeStores(); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
	if err != nil || len(files) != 1 {
		t.Fatalf("%v, %v", files, err)
	}
	file, err := os.OpenFile(files[0], os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	original := make([]byte, 4096)
	if _, err := file.ReadAt(original, 0); err != nil {
		t.Fatal(err)
	}
	used := len(bytes.TrimRight(original, "\x00"))
	dice := rand.New(rand.NewPCG(4, 4))
	found := 0
	for at := 0; at < used; at += 1 + dice.IntN(12) {
		wrong := bytes.Clone(original)
		wrong[at] ^= 1 << dice.IntN(8)
		if _, err := file.WriteAt(wrong, 0); err != nil {
			t.Fatal(err)
		}
		logs, _, closeStores, err := OpenStores(dir, nil)
		if err != nil {
			found++
			continue
		}
		last, err := logs.LastIndex()
		if err == nil && last < entries {
			found++
		}
		for index := uint64(1); err == nil && index <= last; index++ {
			var entry raft.Log
			if logs.GetLog(index, &entry) != nil {
				found++
			} else if entry.Index != index || entry.Term != 3 || entry.Type != raft.LogCommand || !bytes.Equal(entry.Data, data(index)) {
				t.Errorf("byte %d: entry %d is another, and there is no error", at, index)
			}
		}
		if err := closeStores(); err != nil {
			t.Fatal(err)
		}
	}
	if found < 10 {
		t.Errorf("only %d faults were noticed", found)
	}
}

// Entries of older releases, without a checksum, are readable. Entries received with a checksum get
// a fresh one.
func TestChecksumLogs(t *testing.T) {
	inner := raft.NewInmemStore()
	if err := inner.StoreLog(&raft.Log{Index: 1, Term: 1, Data: []byte("old")}); err != nil {
		t.Fatal(err)
	}
	logs := checksumLogs{inner}
	mine := &raft.Log{Index: 2, Term: 1, Data: []byte("new"), Extensions: []byte("hfc1----")}
	if err := logs.StoreLog(mine); err != nil {
		t.Fatal(err)
	}
	if string(mine.Extensions) != "hfc1----" {
		t.Error("an entry of raft was changed")
	}
	for index, want := range []string{"old", "new"} {
		var got raft.Log
		if err := logs.GetLog(uint64(index+1), &got); err != nil || string(got.Data) != want || len(got.Extensions) != 0 {
			t.Errorf("%+v, %v", got, err)
		}
	}
	var raw raft.Log
	if err := inner.GetLog(2, &raw); err != nil {
		t.Fatal(err)
	}
	for _, spoil := range []func(*raft.Log){
		func(l *raft.Log) { l.Data = []byte("nww") }, func(l *raft.Log) { l.Term = 2 }, func(l *raft.Log) { l.Type = raft.LogNoop },
		func(l *raft.Log) { l.Extensions = []byte("hfc1----") }, func(l *raft.Log) { l.Extensions = l.Extensions[:4] },
	} {
		wrong := raw
		spoil(&wrong)
		if err := inner.StoreLog(&wrong); err != nil {
			t.Fatal(err)
		}
		var got raft.Log
		if err := logs.GetLog(2, &got); err == nil {
			t.Errorf("read as %+v", got)
		}
	}
}

// A corrupt snapshot counts as state, so its peer cannot bootstrap another cluster.
func TestCorruptSnapshotIsState(t *testing.T) {
	c := newCluster(t, 1, 0, nil)
	p := c.peers[0]
	c.build(p)
	snapshot := p.fs.PathJoin("/data", "snapshots", "0000000000000028-00000000")
	if err := errors.Join(p.fs.MkdirAll(snapshot, 0o700), atomicfile.Create(p.fs, p.fs.PathJoin(snapshot, "meta.json"), []byte("{"))); err != nil {
		t.Fatal(err)
	}
	if has, err := p.log.HasState(); err != nil || !has {
		t.Errorf("has state: %v, %v", has, err)
	}
	if err := p.log.Bootstrap(testIDs()[:1]); err == nil {
		t.Error("it founded a second cluster")
	}
}

// A snapshot that the leader's disk corrupts is not installed, and the follower later gets a good one.
func TestCorruptSnapshotFromLeader(t *testing.T) {
	for name, plan := range map[string]faultfs.Plan{
		"once":        {},
		"a few times": {Count: 6},
		"for good":    {Lasting: true, Count: -1},
	} {
		t.Run(name, func(t *testing.T) {
			var disk *faultfs.FS
			simulate(t, 2, 1, func(p *testPeer) {
				smallLog(p)
				if disk == nil {
					disk = faultfs.New(p.fs)
					p.fs, p.machine.fs = disk, disk
				}
			}, func(t *testing.T, c *testCluster) {
				leader, joiner := c.leader(c.peers[0]), c.peers[1]
				for i := range 30 {
					c.propose(leader, fmt.Sprint(i))
				}
				c.compact(leader)
				metas, err := leader.log.store.List()
				if err != nil {
					t.Fatal(err)
				}
				damaged := metas[0].ID
				plan.Match = func(path string) bool { return strings.Contains(path, damaged) && strings.HasSuffix(path, "commands") }
				// The snapshot passes the leader's check and is corrupted while it is sent.
				disk.Set(faultfs.Plan{Match: plan.Match, After: 1 << 30})
				if _, err := leader.machine.Verify(leader.log.store.StateDir(damaged), true); err != nil {
					t.Fatal(err)
				}
				plan.After, _ = disk.Counts()
				disk.Set(plan)
				if err := leader.log.AddLearner(t.Context(), joiner.id); err != nil {
					t.Fatal(err)
				}
				c.propose(leader, "after")
				if got := c.agree(); len(got) != 31 || joiner.machine.restores != 1 {
					t.Errorf("%d commands after %d restores", len(got), joiner.machine.restores)
				}
				if _, hits := disk.Counts(); hits == 0 {
					t.Error("nothing went wrong")
				}
			})
		})
	}
}

// If the newest snapshot is corrupt, the peer starts from the previous one if the log continues
// from there, and otherwise fails with advice.
func TestCorruptSnapshotAtStart(t *testing.T) {
	for name, test := range map[string]struct {
		keep    uint64
		emptied bool // the log is empty, as after installing a snapshot
		refused string
	}{"all is in the log": {keep: 1000}, "entries are missing": {keep: 1, refused: "join again with a new data directory"}, "nothing is in the log": {keep: 1000, emptied: true, refused: "entries are lost"}} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1, 1, func(p *testPeer) { p.config.TrailingLogs = test.keep })
			defer c.stopAll()
			p := c.peers[0]
			c.start(p)
			for round := range 2 {
				for i := range 10 {
					c.propose(c.leader(), fmt.Sprint(round, i))
				}
				c.compact(p)
			}
			if err := c.stop(p); err != nil {
				t.Fatal(err)
			}
			newest, found, err := p.log.store.Newest()
			if err != nil || !found {
				t.Fatal(err)
			}
			state := p.log.store.StateDir(newest.ID)
			if err := atomicfile.Create(p.fs, p.fs.PathJoin(state, "sub", "padding"), make([]byte, 70_000)[:69_999]); err != nil {
				t.Fatal(err)
			}
			if err := atomicfile.Create(p.fs, p.fs.PathJoin(state, "commands"), []byte("{")); err != nil {
				t.Fatal(err)
			}
			// The meta file matches the files, so only a restore detects the corruption.
			p.machine.forget(0)
			if test.emptied {
				p.logs = raft.NewInmemStore()
			}
			c.build(p)
			meta := newest
			text := fmt.Sprintf(`{"version":1,"id":%q,"index":%d,"term":%d,"machine_index":%d,"servers":[{"id":%q,"address":%q,"voter":true}],"configuration_index":1,"files":[`,
				meta.ID, meta.Index, meta.Term, meta.MachineIndex, meta.Servers[0].ID, meta.Servers[0].Address)
			for i, file := range meta.Files {
				if i > 0 {
					text += ","
				}
				info, err := p.fs.Stat(p.fs.PathJoin(state, file.Name))
				if err != nil {
					t.Fatal(err)
				}
				text += fmt.Sprintf(`{"name":%q,"size":%d}`, file.Name, info.Size())
			}
			if err := atomicfile.Create(p.fs, p.fs.PathJoin(p.fs.PathDir(state), "meta.json"), []byte(text+"]}")); err != nil {
				t.Fatal(err)
			}
			c.start(p)
			if test.refused != "" {
				err := <-p.done
				p.done = nil
				if err == nil || !strings.Contains(err.Error(), test.refused) || !strings.Contains(err.Error(), newest.ID) {
					t.Errorf("it ended with: %v", err)
				}
				return
			}
			c.leader()
			if got := c.agree(); len(got) != 20 {
				t.Errorf("%d commands", len(got))
			}
		})
	}
}

// A restore that fails on a full disk or quota does not mark the snapshot corrupt, and the error
// names the cause.
func TestFullDiskAtStart(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		simulate(t, 1, 1, func(p *testPeer) { p.config.TrailingLogs = 1 }, func(t *testing.T, c *testCluster) {
			p := c.peers[0]
			for i := range 10 {
				c.propose(c.leader(), fmt.Sprint(i))
			}
			c.compact(p)
			if err := c.stop(p); err != nil {
				t.Fatal(err)
			}
			p.machine.forget(0)
			p.machine.failRestore = cause
			c.start(p)
			err := <-p.done
			p.done = nil
			if damaged := p.log.Damaged(); !errors.Is(err, cause) || len(damaged) > 0 {
				t.Errorf("it ended with %v, and passes over %v", err, damaged)
			}
		})
	}
}
