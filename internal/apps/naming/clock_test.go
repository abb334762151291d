package naming

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/state"
)

func TestFailureFromTheFutureRaisesTheAlert(t *testing.T) {
	for ahead, want := range map[time.Duration]int{time.Second: 0, 2 * time.Hour: 1} {
		l, since := NewLeader(Deps{Wall: time.Now}), time.Now().Add(ahead)
		l.renewers[state.RecordKey{Namespace: "acme", Name: "www"}] = &renewer{putFailure: failure{"no route", since, since.Add(alertAfter)}}
		if got := l.Conditions(); len(got) != want {
			t.Errorf("%s ahead: the alerts are %+v", ahead, got)
		}
	}
}
