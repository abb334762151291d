package telemetry

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Family describes one metric for the generated metrics documentation.
type Family struct {
	Name, Type, Help string
	Labels           []string
}

const (
	counter   = "counter"
	gauge     = "gauge"
	histogram = "histogram"
)

// Metrics holds the metrics of one peer. A process may run several peers, so nothing is global.
type Metrics struct {
	registry *prometheus.Registry
	families []Family
	source   atomic.Pointer[func() Snapshot]

	applied   prometheus.Observer
	overQuota prometheus.Counter
	commands  prometheus.Counter
	absences  *prometheus.CounterVec
	http      httpMetrics
	rpc       rpcMetrics
}

// New returns the metrics of one peer, in a registry of their own. Call SetSource to add those that
// are read at each scrape.
func New() *Metrics {
	m := &Metrics{registry: prometheus.NewRegistry()}
	m.registry.MustRegister(newCollector(m))
	m.applied = m.histogramVec("holdfast_apply_duration_seconds", "Time to apply a Raft entry to the pinset. The count is the number of entries.",
		[]float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, 1, 5}).WithLabelValues()
	m.commands = m.counterVec("holdfast_apply_commands_total", "Commands in the applied Raft entries.").WithLabelValues()
	m.overQuota = m.counterVec("holdfast_quota_refusals_total", "Pins and adds through this peer that a namespace's quota refused.").WithLabelValues()
	m.absences = m.counterVec("holdfast_peers_down_total", "Times this peer, as leader, declared another peer down, by reason: "+
		"refused (its process has exited), stopped (it announced its shutdown) or silent.", "reason")
	for _, known := range []api.Absence{api.AbsenceRefused, api.AbsenceStopped, api.AbsenceSilent} {
		m.absences.WithLabelValues(string(known)) // export zero values too
	}
	m.http = newHTTP(m)
	m.rpc = newRPC(m)
	return m
}

// SetSource sets the function that provides the values at each scrape. It is called concurrently.
func (m *Metrics) SetSource(source func() Snapshot) { m.source.Store(&source) }

// Families returns all Holdfast metrics, sorted by name.
func (m *Metrics) Families() []Family {
	return slices.SortedFunc(slices.Values(m.families), func(a, b Family) int { return strings.Compare(a.Name, b.Name) })
}

// maxScrapes limits concurrent scrapes; further ones get 503.
const maxScrapes = 4

// Handler serves this peer's metrics and the process-wide Go and libp2p metrics.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(prometheus.Gatherers{m.registry, prometheus.GathererFunc(gatherProcess)},
		promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes, ErrorHandling: promhttp.ContinueOnError})
}

// processPrefixes select metrics from the default registry. Kubo registers others there that stay zero.
var processPrefixes = []string{"go_", "process_", "libp2p_"}

func gatherProcess() ([]*dto.MetricFamily, error) {
	all, err := prometheus.DefaultGatherer.Gather()
	return slices.DeleteFunc(all, func(f *dto.MetricFamily) bool {
		return !slices.ContainsFunc(processPrefixes, func(prefix string) bool { return strings.HasPrefix(f.GetName(), prefix) })
	}), err
}

func (m *Metrics) add(name, kind, help string, labels []string) {
	m.families = append(m.families, Family{Name: name, Type: kind, Help: help, Labels: labels})
}

func (m *Metrics) counterVec(name, help string, labels ...string) *prometheus.CounterVec {
	m.add(name, counter, help, labels)
	v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	m.registry.MustRegister(v)
	return v
}

func (m *Metrics) gaugeVec(name, help string, labels ...string) *prometheus.GaugeVec {
	m.add(name, gauge, help, labels)
	v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
	m.registry.MustRegister(v)
	return v
}

func (m *Metrics) histogramVec(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	m.add(name, histogram, help, labels)
	v := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}, labels)
	m.registry.MustRegister(v)
	return v
}
