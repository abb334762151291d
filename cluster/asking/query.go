package asking

import (
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// query adds planning methods to a search.
type query struct{ api.PinSearch }

// Selects also excludes replaced pins. The cluster keeps them only for their blocks, and the
// Pinning Service API treats them as deleted.
func (q query) Selects(pin api.Pin) bool {
	return pin.Metadata[api.MetaReplacedBy] == "" && q.PinSearch.Selects(pin)
}

// filter returns a pinset filter that selects a superset of the query's matches.
func (q query) filter() api.PinFilter {
	f := api.PinFilter{Types: []api.PinType{api.TypeData}, Meta: q.Meta, CreatedBefore: q.Before}
	if !q.After.IsZero() {
		// Pin.Requested is less than a second after the pin's timestamp.
		f.CreatedAfter = q.After.Add(-time.Second)
	}
	if q.Match == api.MatchExact {
		f.Name = q.Name
	}
	return f
}

// indexed reports whether a name or metadata index narrows the query. A time range does not count,
// because it may cover most pins.
func (q query) indexed() bool {
	return q.Match == api.MatchExact && q.Name != "" || len(q.Meta) > 0
}

// wantsPinned reports whether the query includes the status pinned, which most pins have.
func (q query) wantsPinned() bool { return slices.Contains(q.Statuses, api.ServicePinned) }

// anyStatus reports whether the query accepts every status.
func (q query) anyStatus() bool {
	for _, status := range api.ServiceStatuses {
		if !slices.Contains(q.Statuses, status) {
			return false
		}
	}
	return true
}
