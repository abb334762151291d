package share

import (
	"testing"
	"testing/synctest"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// eventList returns one event per page.
type eventList []api.Event

func (l *eventList) LastEvent() api.EventID { return api.EventID{Cluster: 1, Index: uint64(len(*l))} }

func (l *eventList) Events(after api.EventID, _ api.EventFilter, _ int) ([]api.Event, api.EventID, error) {
	return (*l)[after.Index:][:1], (*l)[after.Index].ID, nil
}

func TestRemovedPinsCountOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log eventList
		record := func(kind api.EventType, content string, bytes uint64) {
			c, _ := cid.V0Builder{}.Sum([]byte(content))
			log = append(log, api.Event{ID: api.EventID{Cluster: 1, Index: uint64(len(log) + 1)}, Type: kind, Cid: api.NewCid(c), Bytes: bytes})
		}
		namespace := api.Namespace{Quota: api.Quota{MaxBytes: 1000}, Usage: api.NamespaceUsage{Bytes: 400}}
		u := NewUnpinned(func(string) (api.Namespace, bool) { return namespace, true }, func() uint64 { return 0 }, &log)
		fits := func(when string, bytes int64) {
			t.Helper()
			wantCode(t, when, u.Charge("a", bytes), "")
			wantCode(t, when+", one more byte", u.Charge("a", 1), api.CodeOverQuota)
		}
		record(api.EventPinPinned, "v1", 400)
		record(api.EventPinPinned, "v2", 400)
		record(api.EventPinUnpinned, "v1", 0)
		fits("after an earlier unpin", 600)
		record(api.EventPinPinned, "v2", 400)
		record(api.EventPinUnpinned, "never complete", 0)
		fits("after pins of no new content", 0)
		record(api.EventPinPinned, "v3", 400)
		record(api.EventPinExpired, "v2", 0)
		fits("after a new version", 400)
	})
}
