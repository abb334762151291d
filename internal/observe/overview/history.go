package overview

import (
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	sampleInterval = 10 * time.Second
	hourSamples    = 360
	// Each of the daySamples combines samplesPerStep samples.
	daySamples, samplesPerStep = 288, 30
	// youngProcess is the uptime up to which all work of a peer that is seen for the first time counts
	// in the current interval. When an older one did its work is unknown.
	youngProcess = 3 * sampleInterval
)

// history keeps the samples of the last hour, and coarser ones of the last day.
type history struct {
	mu       sync.Mutex
	lastAt   time.Time           // of the last call of record; monotonic
	counters map[peer.ID]counter // as of lastAt
	hour     []api.Sample
	day      []api.Sample
	inStep   int // samples combined in the last one of day
}

// counter is a peer's throughput since its process started.
type counter struct {
	process uint64
	total   api.Throughput
}

func newHistory() *history { return &history{hour: []api.Sample{}, day: []api.Sample{}} }

// begin fills an empty history with the samples of another peer.
func (h *history) begin(hour, day []api.Sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.hour = append(h.hour, hour[max(0, len(hour)-hourSamples):]...)
	h.day = append(h.day, day[max(0, len(day)-daySamples):]...)
}

// record adds the sample that ends at wall. The first call only begins an interval.
func (h *history) record(wall time.Time, pins uint64, views []api.PeerView) {
	h.mu.Lock()
	defer h.mu.Unlock()
	sample := api.Sample{Time: wall.UTC().Truncate(time.Second), Pins: pins}
	counters := make(map[peer.ID]counter, len(views))
	for _, view := range views {
		report := view.Report
		sample.UsedBytes += report.RepoBytes
		if report.Workload == nil {
			continue
		}
		now := counter{report.Process, report.Workload.Total}
		if before, known := h.counters[report.Peer]; known || report.Workload.Uptime <= youngProcess {
			var done api.Throughput
			done, now = advance(before, now)
			sample.Throughput = sum(sample.Throughput, done)
		}
		counters[report.Peer] = now
	}
	if !h.lastAt.IsZero() {
		sample.Seconds = time.Since(h.lastAt).Round(10 * time.Millisecond).Seconds()
		h.add(sample)
	}
	h.lastAt, h.counters = time.Now(), counters
}

// advance returns what a peer did between two reports, and the counter to compare the next one with.
// A new leader can pass on a report that is older than one seen before.
func advance(before, now counter) (api.Throughput, counter) {
	if before.process != now.process {
		return now.total, now
	}
	a, b := before.total, now.total
	done := api.Throughput{
		ReplicasPinned: b.ReplicasPinned - min(a.ReplicasPinned, b.ReplicasPinned),
		BytesIn:        b.BytesIn - min(a.BytesIn, b.BytesIn),
		BytesOut:       b.BytesOut - min(a.BytesOut, b.BytesOut),
	}
	return done, counter{now.process, sum(a, done)}
}

func sum(a, b api.Throughput) api.Throughput {
	return api.Throughput{ReplicasPinned: a.ReplicasPinned + b.ReplicasPinned, BytesIn: a.BytesIn + b.BytesIn, BytesOut: a.BytesOut + b.BytesOut}
}

// add appends a sample to both series. The caller holds h.mu.
func (h *history) add(sample api.Sample) {
	h.hour = appendBounded(h.hour, sample, hourSamples)
	if h.inStep == 0 {
		h.day = appendBounded(h.day, sample, daySamples)
	} else {
		last := &h.day[len(h.day)-1]
		sample.Seconds, sample.Throughput = last.Seconds+sample.Seconds, sum(last.Throughput, sample.Throughput)
		*last = sample
	}
	h.inStep = (h.inStep + 1) % samplesPerStep
}

func appendBounded(series []api.Sample, sample api.Sample, limit int) []api.Sample {
	if len(series) == limit {
		series = slices.Delete(series, 0, 1)
	}
	return append(series, sample)
}

// samples returns a copy of one series.
func (h *history) samples(span api.HistoryRange) ([]api.Sample, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch span {
	case "", api.HistoryHour:
		return slices.Clone(h.hour), nil
	case api.HistoryDay:
		return slices.Clone(h.day), nil
	case api.HistoryNone:
		return []api.Sample{}, nil
	}
	return nil, api.Errorf(api.CodeInvalid, "unknown history range %.40q; use hour, day or none", span)
}
