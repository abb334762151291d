package pintracker

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// Records read before the repository was verified are rejected, even if it is verified by the time
// they are returned (INV-PINNED).
func TestUnverifiedRecordsAreRejected(t *testing.T) {
	r := &repoCheck{verified: make(chan struct{})}
	records := func(status api.TrackerStatus, meanwhile func()) func() ([]store.Entry, error) {
		return func() ([]store.Entry, error) {
			page := []store.Entry{{Rec: record.Record{Status: status}}}
			meanwhile()
			return page, nil
		}
	}
	if _, err := r.readVerified(records(api.StatusPinQueued, func() {})); err != nil {
		t.Errorf("what is queued: %v", err)
	}
	if _, err := r.readVerified(records(api.StatusPinned, func() { close(r.verified) })); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("what was called pinned before: %v", err)
	}
	if page, err := r.readVerified(records(api.StatusPinned, func() {})); err != nil || len(page) != 1 {
		t.Errorf("what is called pinned now: %v", err)
	}
}
