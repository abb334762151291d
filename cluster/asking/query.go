package asking

import (
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// query is a search as it is planned.
type query struct{ api.PinSearch }

// Selects leaves out replaced pins: the cluster keeps them only for their blocks, and the
// Pinning Service API says that they are gone.
func (q query) Selects(pin api.Pin) bool {
	return pin.Metadata[api.MetaReplacedBy] == "" && q.PinSearch.Selects(pin)
}

// filter is what the pinset can look up of a query: it selects what Selects
// does, and some more.
func (q query) filter() api.PinFilter {
	f := api.PinFilter{Types: []api.PinType{api.TypeData}, Meta: q.Meta, CreatedBefore: q.Before}
	if !q.After.IsZero() {
		// What Requested adds to the time of a pin is less than a second.
		f.CreatedAfter = q.After.Add(-time.Second)
	}
	if q.Match == api.MatchExact {
		f.Name = q.Name
	}
	return f
}

// indexed says that the pinset finds what matches without looking at more; times
// are not enough, for most pins may be of one.
func (q query) indexed() bool {
	return q.Match == api.MatchExact && q.Name != "" || len(q.Meta) > 0
}

// wantsPinned says that pinned ones are asked for, which most are.
func (q query) wantsPinned() bool { return slices.Contains(q.Statuses, api.ServicePinned) }

// anyStatus says that the statuses need not be known to select.
func (q query) anyStatus() bool {
	for _, status := range api.ServiceStatuses {
		if !slices.Contains(q.Statuses, status) {
			return false
		}
	}
	return true
}
