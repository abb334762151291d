package telemetry

// Events holds the counts of the event log and of this peer's subscribers.
type Events struct {
	Awaited       uint64 // accepted pins that have no pin.pinned event yet
	Subscribers   int
	Sent, Dropped uint64
}

var events part[Events] = func(s Snapshot) *Events { return s.Events }

var eventDefs = []metricDef{
	{"holdfast_events_awaited_pins", gauge, "Accepted pins of the cluster that have no pin.pinned event yet.", nil, events.value(func(e *Events) float64 { return float64(e.Awaited) })},
	{"holdfast_events_subscribers", gauge, "Open streams of GET /events.", nil, events.value(func(e *Events) float64 { return float64(e.Subscribers) })},
	{"holdfast_events_sent_total", counter, "Events sent to subscribers, counted for each.", nil, events.value(func(e *Events) float64 { return float64(e.Sent) })},
	{"holdfast_events_cursors_expired_total", counter, "Streams refused or ended because their next event was no longer kept.", nil, events.value(func(e *Events) float64 { return float64(e.Dropped) })},
}
