package claims

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Holders verify their blocks when the timestamp of a pin changes.
func TestRequestAfterACorrectedClockDatesThePin(t *testing.T) {
	now := time.Unix(1e9, 0)
	misdated := api.Claim{Namespace: "alice", Created: now.AddDate(1, 0, 0)}
	s := Set{Pin: api.Pin{Claimed: true, Timestamp: misdated.Created}, Claims: []api.Claim{misdated}}
	for _, namespace := range []string{"alice", "bob"} {
		if got := s.Change([]api.Claim{{Namespace: namespace, Created: now}}, nil, nil, now).Pin.Timestamp; !got.Equal(now) {
			t.Errorf("after a request of %s, the pin is dated %s", namespace, got)
		}
	}
	old := api.Claim{Namespace: "bob", Created: now.Add(-time.Hour)}
	if got := s.Change([]api.Claim{old}, nil, nil, now).Pin.Timestamp; !got.Equal(misdated.Created) {
		t.Errorf("after a change of an old claim, the pin is dated %s", got)
	}
}
