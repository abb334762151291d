package traffic

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/state"
)

var errLeaderLost = errors.New("the leader was lost")

// unreliable returns a log that loses, cuts and delays proposals, and lets another leader work before one.
func unreliable(w *world, rng *rand.Rand, meanwhile func()) func([][]byte) ([]any, error) {
	var late [][]byte
	return func(commands [][]byte) ([]any, error) {
		switch rng.IntN(12) {
		case 0, 1:
			_, err := w.applyAll(commands[:rng.IntN(len(commands)+1)])
			return nil, errors.Join(err, errLeaderLost)
		case 2:
			late = append(late, commands...)
			return nil, errLeaderLost
		case 3:
			_, err := w.applyAll(late)
			w.check(err)
			late = nil
		case 4:
			meanwhile()
			_ = w.round()
		}
		return w.applyAll(commands)
	}
}

func TestEveryByteIsBilledOnce(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w, rng, want := newWorld(t, 3, "a", "b"), rand.New(rand.NewPCG(seed, 0)), map[string]uint64{}
			serve := func() {
				id, name, bytes := w.members()[rng.IntN(3)], []string{"a", "b", api.DefaultNamespace, api.Unattributed}[rng.IntN(4)], rng.Uint64N(1<<40)
				w.serve(id, name, bytes)
				if want[name] += bytes; rng.IntN(4) == 0 {
					w.save(id)
					w.start(id)
				}
			}
			w.propose = unreliable(w, rng, serve)
			for range 60 {
				serve()
				serve()
				w.now = w.now.Add(time.Hour) // into the next month
				_ = w.round()
			}
			w.propose = nil
			serve()
			w.check(errors.Join(w.round(), w.round()))
			for name, bytes := range want {
				w.expect(name, bytes)
			}
			if left := w.records(managed.TrafficJournalKind); len(left) != 1 {
				t.Errorf("the journal has %v", left)
			}
		})
	}
}

func TestAStalledLeaderDoesNotRepeatItsRound(t *testing.T) {
	w := newWorld(t, 1, "a")
	w.serve("0", "a", 1)
	w.check(w.round())
	stalled, err := w.leader().head()
	w.serve("0", "a", 10)
	w.check(errors.Join(err, w.round()))
	first := ops.TrafficCount{Namespace: "a", Created: w.Pinset.NamespaceCreated("a"), Day: dayOf(w.now), Bytes: amount{1}}
	if err := w.leader().addToMonths(t.Context(), stalled, [][]ops.TrafficCount{{first}}); !errors.Is(err, api.ErrConflict) {
		t.Error(err)
	}
	w.expect("a", 11)
}

func TestNoAuditRecordsAndNoWritesWhileIdle(t *testing.T) {
	w := newWorld(t, 1, "a")
	w.serve("0", "a", 1)
	w.check(w.round())
	before := w.Pinset.Applied()
	w.check(errors.Join(w.round(), w.disk.Remove("0"), w.round()))
	w.save("0")
	if _, err := w.disk.Stat("0"); err == nil || w.Pinset.Applied() != before {
		t.Errorf("%d log entries while idle; the file: %v", w.Pinset.Applied()-before, err)
	}
	for record, err := range w.Pinset.Audit(t.Context(), api.AuditQuery{}) {
		if err != nil || record.Action != "namespace_create" {
			t.Error(record, err)
		}
	}
}

func TestAStoppingPeerKeepsOrHandsOverItsCounts(t *testing.T) {
	w := newWorld(t, 1, "a")
	stopped, stop := context.WithCancel(t.Context())
	stop()
	w.propose = func([][]byte) ([]any, error) { return nil, errLeaderLost }
	w.serve("0", "a", 1)
	w.peers["0"].Run(stopped)
	w.propose = nil
	w.start("0")
	w.serve("0", "a", 10)
	w.peers["0"].Run(stopped)
	w.expect("a", 11)
}

func TestAnOldOrDamagedFileBillsNothingTwice(t *testing.T) {
	w := newWorld(t, 1, "a")
	w.serve("0", "a", 1)
	w.save("0")
	old, err := atomicfile.Read(w.disk, "0")
	w.check(errors.Join(err, w.round()))
	for i, file := range [][]byte{old, old[:len(old)/2], nil} {
		w.check(atomicfile.Replace(w.disk, "0", file))
		w.start("0")
		w.serve("0", "a", 10)
		w.check(w.round())
		w.expect("a", uint64(11+10*i))
	}
	w.check(atomicfile.Replace(w.disk, "renewed", old))
	w.start("renewed")
	w.check(w.round())
	w.expect("a", 31)
}

func TestAnUnreadableFileIsReadLater(t *testing.T) {
	w := newWorld(t, 1, "a")
	w.serve("0", "a", 1)
	w.save("0")
	w.check(errors.Join(w.disk.Rename("0", "aside"), w.disk.MkdirAll("0", 0o700)))
	w.start("0")
	w.serve("0", "a", 10)
	if _, err := w.peers["0"].Take(t.Context(), 0); err == nil {
		t.Error("the failure is not reported")
	}
	w.check(errors.Join(w.disk.Remove("0"), w.disk.Rename("aside", "0"), w.round()))
	w.expect("a", 11)
}

func TestANewNamespaceInheritsNothing(t *testing.T) {
	w := newWorld(t, 1, "a", "ab")
	w.serve("0", "a", 1)
	w.serve("0", "ab", 5)
	w.check(w.round())
	w.serve("0", "a", 10)
	w.check(w.Apply(state.RemoveNamespaceCommand{Name: "a", At: w.now}.Encode()))
	w.create("a")
	w.serve("0", "a", 100)
	w.check(w.round())
	w.expect("a", 100)
	w.expect("ab", 5)
	_, err := w.Pinset.Check(t.Context(), func(problem string) { t.Error(problem) })
	w.check(err)
	w.expect(api.Unattributed, 10)
	w.peers["0"].deps.Counter.Each(func(namespace, _ string, bytes uint64) {
		if namespace == "a" && bytes != 100 {
			t.Errorf("the metric is %d", bytes)
		}
	})
}

func TestCountsKeepTheirDayUnlessTheClockIsWrong(t *testing.T) {
	w := newWorld(t, 1, "a")
	start := w.now
	for days, bytes := range map[int]uint64{1: 1, -9: 10, 9: 100} {
		w.now = start.AddDate(0, 0, days)
		w.serve("0", "a", bytes)
		w.save("0")
	}
	w.now = start.AddDate(0, 0, 2)
	days := []api.DailyUsage{{Day: "2030-01-31"}, {Day: "2030-02-01"}}
	if w.check(errors.Join(w.round(), Fill(w.Pinset, "a", days))); days[0].Served.Bytes != 1 || days[1].Served.Bytes != 110 {
		t.Error(days)
	}
}

func TestCountsWaitWhileTheLeaderDoubtsItsClock(t *testing.T) {
	w := newWorld(t, 1, "a")
	w.serve("0", "a", 1)
	w.save("0")
	right := w.now
	w.now, w.doubt = right.AddDate(-20, 0, 0), api.ErrConflict
	if err := w.round(); !errors.Is(err, api.ErrConflict) {
		t.Errorf("the round reports %v", err)
	}
	w.now, w.doubt = right, nil
	w.check(w.round())
	w.expect("a", 1)
}

func TestAnUnknownNamespaceIsForgotten(t *testing.T) {
	w := newWorld(t, 1)
	w.serve("0", "unknown", 1)
	w.serve("0", api.DefaultNamespace, 1)
	w.check(errors.Join(w.round(), w.round()))
	w.expect(api.Unattributed, 1)
	if accounts := w.peers["0"].deps.Counter.accounts; len(accounts) != 2 {
		t.Errorf("want only default and the unattributed traffic, got %v", accounts)
	}
}

func TestOldMonthsAreRemoved(t *testing.T) {
	w := newWorld(t, 1, "a")
	for range 60 {
		w.now = w.now.AddDate(0, 0, 20)
		for _, name := range []string{"a", api.DefaultNamespace, api.Unattributed} {
			w.serve("0", name, 1)
		}
		w.check(w.round())
	}
	w.expect("a", reportDays/20)
	w.expect(api.Unattributed, reportDays/20)
	if n := len(w.records(managed.TrafficKind)); n != 3*keptMonths {
		t.Errorf("%d records", n)
	}
}

func TestImportsAddNothingTwice(t *testing.T) {
	w, other, kinds := newWorld(t, 1, "a"), newWorld(t, 1, "a"), records.Restorers{Restorer(), JournalRestorer()}
	w.serve("0", "a", 1)
	w.serve("0", api.Unattributed, 1)
	w.check(w.round())
	saved, err := backup.DumpTenants(t.Context(), w.Pinset, w.now)
	if err != nil || len(saved.Records) != 1 {
		t.Fatal(saved.Records, err)
	}
	for _, into := range []*world{w, other} {
		for range 2 {
			_, err := into.Table().Restore(t.Context(), saved.Records[0], kinds)
			into.serve("0", "a", 10)
			into.check(errors.Join(kinds.Check(saved.Records[0]), err, into.round()))
		}
		into.expect("a", 21)
	}
	invalid := state.Record{RecordKey: saved.Records[0].RecordKey, Value: `{"days":{"32":[1,0,0]}}`}
	if kinds.Check(invalid) == nil || kinds.Check(w.records(managed.TrafficJournalKind)[0]) == nil {
		t.Error("an import accepts an invalid day or the journal")
	}
}

// busyRound returns the bytes that a round logs after every peer has served every namespace.
func busyRound(w *world, namespaces int) int {
	for i := range namespaces {
		name := fmt.Sprint("customer-", i)
		if _, exists := w.Pinset.Namespace(name); !exists {
			w.create(name)
		}
		for id := range w.peers {
			w.serve(id, name, 1e9)
		}
	}
	w.logged = 0
	w.check(w.round())
	return w.logged
}

func TestLogWritesDoNotGrowWithPeers(t *testing.T) {
	few, many := newWorld(t, 1), newWorld(t, 30)
	if a, b := busyRound(few, 700), busyRound(many, 700); b > a+a/10 {
		t.Errorf("%d bytes with one peer, %d with 30", a, b)
	}
	many.expect("customer-699", 30e9)
	const most = math.MaxUint64
	counts := make([]ops.TrafficCount, countsPerPart)
	for i := range counts {
		counts[i] = ops.TrafficCount{Namespace: strings.Repeat("n", 63), Created: most, Day: 99_999, Bytes: amount{most, most, most}}
	}
	few.check(few.leader().write(t.Context(), put(journalKey("largest"), 0, part{Counts: counts})))
}

// BenchmarkRound has 100 peers serve 10,000 namespaces each. The time includes the work of all peers.
func BenchmarkRound(b *testing.B) {
	w := newWorld(b, 100)
	for b.Loop() {
		b.ReportMetric(float64(busyRound(w, 10_000)), "log-bytes/round")
	}
}

func FuzzOutboxFile(f *testing.F) {
	f.Add([]byte(`{"peer":"q","number":3,"batch":[{"namespace":"a","day":-1,"bytes":[1,2,3]}],"open":[{"namespace":"*","day":9000000000}]}`))
	f.Add([]byte("null"))
	f.Fuzz(func(t *testing.T, file []byte) {
		w := newWorld(t, 2, "a")
		w.check(atomicfile.Replace(w.disk, "0", file))
		w.serve("1", "a", 1)
		if w.check(errors.Join(w.round(), w.round())); w.billed("a") == (amount{}) {
			t.Error("the file of one peer keeps another from being billed")
		}
	})
}
