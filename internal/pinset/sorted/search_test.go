package sorted

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestFold(t *testing.T) {
	for name, part := range map[string]string{"My Report.PDF": "rePort.p", "Straße": "STRASSE", "Cafe\u0301": "CAFÉ", "ОТЧЁТ": "чёт", "ΟΔΟΣ": "ος", "\xffA": "a"} {
		if !strings.Contains(fold(name), fold(part)) {
			t.Errorf("%q does not find %q", part, name)
		}
	}
}

// search follows the cursors of a search to its end, and counts the pages that stopped at the limit.
func (h *holders) search(t *testing.T, namespace string, q api.SortQuery, limit int) (found []api.Cid, stops int) {
	ctx := api.WithCaller(t.Context(), api.Caller{Namespace: namespace})
	for more := true; more && stops < 1000; {
		before, stopped := len(found), false
		for pin, err := range (Lister{Pinset: h, Cluster: h, searchLimit: limit}).List(ctx, q) {
			if err != nil || stopped {
				t.Fatalf("error %v; an item follows the end: %t", err, stopped)
			}
			if q.After, stopped = pin.Cursor, pin.Incomplete; stopped {
				stops++
			} else {
				found = append(found, pin.Pin.Cid)
			}
		}
		more = stopped || len(found)-before == q.Limit
	}
	return found, stops
}

func TestSearchFindsEachMatchOnce(t *testing.T) {
	h := fill(t, vfs.NewMem(), 140, 300*time.Millisecond, "", api.DefaultNamespace, "acme", "acme", "other")
	prefix := api.PinFilter{NamePrefix: "n1"}
	h.removed = h.expected(t, "acme", api.SortQuery{Filter: prefix})[5]
	for _, namespace := range []string{"acme", api.DefaultNamespace, api.AllNamespaces} {
		for _, order := range orders {
			for _, status := range []api.TrackerStatus{0, api.StatusPinned} {
				want := h.expected(t, namespace, api.SortQuery{Order: order, Status: status, Filter: prefix})
				for _, limit := range []int{1, 7, 1000} {
					got, _ := h.search(t, namespace, api.SortQuery{Order: order, Status: status, Search: "N1", Limit: 4}, limit)
					if len(want) < 10 || !slices.Equal(got, want) {
						t.Fatalf("%s, %s, status %d, limit %d:\n%v, want\n%v", namespace, order, status, limit, got, want)
					}
				}
			}
		}
	}
}

func TestSearchStopsAtItsLimit(t *testing.T) {
	h := fill(t, vfs.NewMem(), 210, time.Second, "acme", "other")
	if found, stops := h.search(t, "acme", api.SortQuery{Order: api.OrderNewest, Search: "107", Limit: 50}, 10); len(found) > 0 || stops != 10 {
		t.Errorf("a search of 105 pins for another namespace's name finds %v, and stops %d times", found, stops)
	}
}
