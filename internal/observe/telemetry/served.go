package telemetry

// Served lists the bytes of content that this peer has served.
type Served func(each func(namespace, source string, bytes uint64))

var servedDefs = []metricDef{
	{"holdfast_served_bytes_total", counter, "Bytes of content that this peer has served over HTTP, by namespace or (unattributed), " +
		"and by source: download, link or site.", []string{"namespace", "source"},
		func(s Snapshot, emit emit) {
			if s.Served != nil {
				s.Served(func(namespace, source string, bytes uint64) { emit(float64(bytes), namespace, source) })
			}
		}},
}
