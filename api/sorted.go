package api

// PinOrder is an order of pins by time or by size. Ties are ordered by CID, in the same direction.
type PinOrder string

// The orders. Pins of unknown size come last in both orders by size.
const (
	OrderNewest   PinOrder = "newest"
	OrderOldest   PinOrder = "oldest"
	OrderLargest  PinOrder = "largest"
	OrderSmallest PinOrder = "smallest"
)

// BySize reports whether the order needs the sizes of the pins.
func (o PinOrder) BySize() bool { return o == OrderLargest || o == OrderSmallest }

// SortQuery selects one page of a sorted listing.
type SortQuery struct {
	Order  PinOrder
	Filter PinFilter     // its After and Limit are ignored
	Status TrackerStatus // if set, only pins that have one of these statuses on some peer
	After  string        // SortedPin.Cursor of the last pin of the previous page
	Limit  int           // at most 10,000; 0 means 100
	// Search, if set, selects the pins whose name contains it, ignoring case. A pin without a name is
	// found by that of its uploaded file. See SortedPin.Incomplete.
	Search string
}

// SortedPin is a pin in a sorted listing.
type SortedPin struct {
	Pin    Pin     `json:"pin,omitzero"`
	Bytes  *uint64 `json:"bytes,omitempty"` // the size, in an order by size; absent if it is unknown
	Cursor string  `json:"cursor"`          // continues the listing after this pin, on any peer
	// Incomplete marks a last item that has only a cursor: a search has read as many pins as one request may.
	Incomplete bool `json:"incomplete,omitempty"`
}
