package api_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// IDs survive their text form, which sorts as they do.
func FuzzEventID(f *testing.F) {
	f.Add("0376fe31000000000000001e00000000", uint64(255), uint32(16))
	f.Add("00000000000000000000001e00000000", uint64(0), uint32(0))
	f.Fuzz(func(t *testing.T, text string, index uint64, position uint32) {
		id, err := api.ParseEventID(text)
		if err == nil && id.String() != strings.ToLower(text) || err != nil && api.CodeOf(err) != api.CodeInvalid {
			t.Fatalf("%q parses as %+v, %v", text, id, err)
		}
		other := api.EventID{Cluster: id.Cluster, Index: index, Position: position}
		if !id.IsZero() && id.Compare(other) != cmp.Compare(id.String(), other.String()) {
			t.Fatalf("%s and %s sort differently as text", id, other)
		}
	})
}

func TestParseEventTypes(t *testing.T) {
	got, err := api.ParseEventTypes("pin.failed, alert.*,alert.ended,repair")
	want := []api.EventType{api.EventPinFailed, api.EventAlertStarted, api.EventAlertEnded, api.EventRepairStarted, api.EventRepairFinished}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, text := range []string{"pinned", "pin.", "*", "pin.failed.*"} {
		if _, err := api.ParseEventTypes(text); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("%q: %v", text, err)
		}
	}
}
