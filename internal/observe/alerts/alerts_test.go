package alerts

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

func TestRaise(t *testing.T) {
	const ntp = "Synchronize the clocks with NTP"
	for in, want := range map[api.Condition]api.Condition{
		{Detail: "late"}:                  {Detail: "late", Remedy: ntp + ".", Message: "late. " + ntp},
		{Detail: "late", Remedy: "Wait."}: {Detail: "late", Remedy: "Wait.", Message: "late. Wait"},
		{Message: "late; wait"}:           {Detail: "late; wait", Remedy: ntp + ".", Message: "late; wait"},
	} {
		if in.Name, want.Name = api.AlertClock, api.AlertClock; Raise(in)[0] != want {
			t.Errorf("got %+v, want %+v", Raise(in), want)
		}
	}
}

func TestCidsAreAnArrayInJSON(t *testing.T) {
	const text = `{"name":"stuck","message":"","cids":["bafkqaaa","QmZULkCELmmk5XNfCgTnCyFgAVxBRBXyDHGGMVoLFLiXEN"]}`
	var reason api.Reason
	if err := json.Unmarshal([]byte(text), &reason); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(reason); err != nil || string(got) != text || !reason.Cids.Contains(reason.Cids.All()[1]) {
		t.Errorf("%s, %v", got, err)
	}
}

func TestEveryKindEndsAfterItsDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, kind := range append(catalog.All(), catalog.Of("novel")) {
			var tracker Tracker
			alert := api.Alert{Name: kind.Name, Peer: "a", Subject: strings.Repeat("é", maxSubject)}
			for range 2 { // until the user has stored it
				if got := tracker.Update([]api.Alert{alert, alert}, nil, nil); len(got.Started) != 1 {
					t.Fatalf("%s started %d times", kind.Name, len(got.Started))
				}
			}
			expect := func(after time.Duration, known Evidence, ended int) {
				t.Helper()
				time.Sleep(after)
				got := tracker.Update(nil, []Key{KeyOf(alert)}, func(Absence) Evidence { return known })
				if len(got.Ended) != ended || len(got.Unconfirmed) != 1-ended || ended == 1 && !got.Ended[0].Seen {
					t.Errorf("%s: %d ended, %d unconfirmed", kind.Name, len(got.Ended), len(got.Unconfirmed))
				}
			}
			expect(0, Resolved, 1)
			expect(time.Hour, Hidden, 0)
			expect(kind.EndDelay()-time.Second, NoEvidence, 0)
			expect(time.Second, NoEvidence, 1)
		}
	})
}
