package follow

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

func TestImportRestoresSettingsButNotTheSequence(t *testing.T) {
	following(t, 3, func(t *testing.T, w *world) {
		saved, _ := w.log.Pinset.Record(state.RecordKey{Kind: Kind.Name, Namespace: api.DefaultNamespace, Name: w.name})
		w.publish(6, pathOf("b"))
		w.add(api.FollowSpec{Name: w.name, Keep: 2})
		w.publish(5, pathOf("a"))
		_, err := w.log.Table().Restore(t.Context(), saved, records.Restorers{Kind})
		if f := w.after(nextCheck, w.name, api.FollowFailing, "b", "a"); err != nil || f.Keep != 3 || f.Record.Sequence != 6 {
			t.Errorf("%+v, %v", f, err)
		}
	})
}

func TestRestoreKeepsTheHighestSequenceOfEveryKey(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	some := func() (r record) {
		for _, n := range random.Perm(5)[:random.IntN(maxNames+1)] {
			r.Keys = append(r.Keys, signedRecord{NameRecord: api.NameRecord{Name: "abcde"[n : n+1], Sequence: random.Uint64N(3)}})
		}
		return r
	}
	for range 1000 {
		current, saved := some(), some()
		seen := slices.Concat(current.Keys, saved.Keys)
		kept := restore(current, saved).Keys
		for _, key := range seen {
			if !slices.ContainsFunc(kept, func(k signedRecord) bool { return k.Name == key.Name && k.Sequence >= key.Sequence }) {
				t.Fatalf("%+v became %+v", seen, kept)
			}
		}
	}
}

func TestLateCheckCannotLowerASequence(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		older := []signedRecord{{NameRecord: api.NameRecord{Name: w.name, Sequence: 4}}}
		if _, err := w.leader.deps.update(t.Context(), api.DefaultNamespace, w.name, func(r *record) { r.Keys = older }); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("got %v", err)
		}
	})
}

func TestInvalidRecordCanBeRemoved(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		if err := (records.Kind[string]{Name: Kind.Name}).In(w.log.Table()).Set(t.Context(), api.DefaultNamespace, w.name, "invalid"); err != nil {
			t.Fatal(err)
		}
		if err := w.service.Remove(api.WithCaller(t.Context(), api.Caller{}), w.name, true); err != nil {
			t.Error(err)
		}
	})
}
