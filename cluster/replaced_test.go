package cluster

import (
	"log/slog"
	"maps"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pinupdate"
)

// Any request for a pin that is being replaced changes it, even an identical one. So the update
// notices, and the pin stays.
func TestRequestedWhileReplaced(t *testing.T) {
	options := api.PinOptions{Name: "n", Metadata: map[string]string{"k": "v"}}
	bulk := func(w *world, line api.BulkLine) { bulkAll(t, w.cluster, []api.BulkLine{line}) }
	pin := func(w *world, request api.PinRequest) { _, _ = w.cluster.Pin(t.Context(), request) } // the test checks the pin instead
	for name, again := range map[string]func(*world, api.Pin){
		"bulk":                        func(w *world, _ api.Pin) { bulk(w, bulkPin(1, 1, options)) },
		"bulk with all that is there": func(w *world, now api.Pin) { now.PinUpdate = api.Cid{}; bulk(w, bulkPin(1, 1, now.PinOptions)) },
		"import of an export": func(w *world, now api.Pin) {
			line := bulkPin(1, 1, now.PinOptions)
			line.Import = &api.Import{Timestamp: now.Timestamp, Allocations: now.Allocations}
			bulk(w, line)
		},
		"pin":       func(w *world, _ api.Pin) { pin(w, pinRequest(testCid(1), options)) },
		"pin again": func(w *world, _ api.Pin) { pin(w, api.PinRequest{Cid: testCid(1), RequestID: "p", Keep: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 3, nil)
			from := options
			from.PinUpdate = testCid(3) // which is gone by then
			bulkAll(t, w.cluster, []api.BulkLine{{Line: 1, Cid: testCid(3), Options: options, RequestID: "f"}})
			first, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), from))
			if err != nil {
				t.Fatal(err)
			}
			bulkAll(t, w.cluster, []api.BulkLine{{Line: 1, Cid: testCid(3), Unpin: true, RequestID: "u"}})
			marked := pinupdate.Open("", w.cluster, slog.New(slog.DiscardHandler)).Begin(t.Context(), first.Pin, testCid(2))
			if marked.Metadata[api.MetaReplacedBy] != testCid(2).String() || !slices.Equal(marked.Allocations, first.Pin.Allocations) {
				t.Fatalf("marked: %+v", marked)
			}
			again(w, marked)
			if pin := w.get(testCid(1)); !maps.Equal(pin.Metadata, options.Metadata) || pin.Revision == marked.Revision {
				t.Errorf("asked for again: %+v", pin)
			}
		})
	}
}
