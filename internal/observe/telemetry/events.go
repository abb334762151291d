package telemetry

import (
	"cmp"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Applied records one applied Raft entry.
func (m *Metrics) Applied(took time.Duration, commands int) {
	m.applied.Observe(took.Seconds())
	m.commands.Add(float64(commands))
}

// PeerState is called when a peer's state changes. It counts those that are declared down, by reason.
func (m *Metrics) PeerState(view api.PeerView, _ api.PeerState) {
	if view.State == api.PeerDown {
		m.absences.WithLabelValues(string(view.Absence())).Inc()
	}
}

// series caches metrics by a label key, to avoid hashing label strings on every event.
type series[K comparable, V any] struct {
	mu   sync.RWMutex
	of   map[K]*V
	make func(K) *V
}

func (s *series[K, V]) get(key K) *V {
	s.mu.RLock()
	v := s.of[key]
	s.mu.RUnlock()
	if v != nil {
		return v
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.of == nil {
		s.of = map[K]*V{}
	}
	if s.of[key] == nil {
		s.of[key] = s.make(key)
	}
	return s.of[key]
}

// durations are the histogram buckets, in seconds, for HTTP requests and calls between peers.
var durations = []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 120}

type requestKey struct {
	listener, route, method string
	status                  int
}

type requestSeries struct {
	requests prometheus.Counter
	seconds  prometheus.Observer
}

type httpMetrics struct {
	requests series[requestKey, requestSeries]
	inFlight series[string, prometheus.Gauge]
	refused  *prometheus.CounterVec
}

func newHTTP(m *Metrics) httpMetrics {
	requests := m.counterVec("holdfast_http_requests_total", "HTTP requests completed, by listener, route template, method and status code.",
		"listener", "route", "method", "code")
	seconds := m.histogramVec("holdfast_http_request_duration_seconds", "Time until an HTTP response was complete.", durations, "listener", "route", "method")
	inFlight := m.gaugeVec("holdfast_http_requests_in_flight", "HTTP requests in progress.", "listener")
	return httpMetrics{
		requests: series[requestKey, requestSeries]{make: func(k requestKey) *requestSeries {
			counter := requests.WithLabelValues(k.listener, k.route, k.method, strconv.Itoa(k.status))
			return &requestSeries{counter, seconds.WithLabelValues(k.listener, k.route, k.method)}
		}},
		inFlight: series[string, prometheus.Gauge]{make: func(listener string) *prometheus.Gauge {
			g := inFlight.WithLabelValues(listener)
			return &g
		}},
		refused: m.counterVec("holdfast_http_refused_total", "Requests and connections refused, by reason: credentials, throttle, "+
			"host (foreign Host or Origin), connections (limit reached) or rate (max-rate of a namespace).", "listener", "reason"),
	}
}

// HTTPListens initializes a listener's metrics to zero.
func (m *Metrics) HTTPListens(listener string) {
	m.http.inFlight.get(listener)
	for _, reason := range []string{"credentials", "throttle", "host", "connections", "rate"} {
		m.http.refused.WithLabelValues(listener, reason)
	}
}

// HTTPBegun records the start of a request.
func (m *Metrics) HTTPBegun(listener string) { (*m.http.inFlight.get(listener)).Inc() }

// HTTPAnswered records the end of a request. route is a route template, or "".
func (m *Metrics) HTTPAnswered(listener, route, method string, status int, took time.Duration) {
	(*m.http.inFlight.get(listener)).Dec()
	s := m.http.requests.get(requestKey{listener, cmp.Or(route, "other"), knownMethod(method), knownStatus(status)})
	s.requests.Inc()
	s.seconds.Observe(took.Seconds())
}

// HTTPRefused counts a refused request or connection.
func (m *Metrics) HTTPRefused(listener, reason string) {
	m.http.refused.WithLabelValues(listener, reason).Inc()
}

func knownMethod(method string) string {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions:
		return method
	}
	return "other"
}

func knownStatus(status int) int {
	if http.StatusText(status) == "" {
		return http.StatusInternalServerError
	}
	return status
}

type callKey struct {
	method string
	code   api.Code // empty on success
}

type callSeries struct {
	requests prometheus.Counter
	seconds  prometheus.Observer
}

type rpcMetrics struct {
	calls, served    series[callKey, callSeries]
	calling, serving prometheus.Gauge
	strangers        prometheus.Counter
}

func newRPC(m *Metrics) rpcMetrics {
	requests := m.counterVec("holdfast_rpc_client_requests_total", "Completed calls to other peers, by method and error code (or ok).",
		"method", "code")
	seconds := m.histogramVec("holdfast_rpc_client_request_duration_seconds", "Duration of calls to other peers.", durations, "method")
	calling := m.gaugeVec("holdfast_rpc_client_requests_in_flight", "Calls to other peers in progress.")
	served := m.counterVec("holdfast_rpc_server_requests_total",
		"Completed calls from other members, by method and result: ok, or failed if no reply could be sent. "+
			"Error replies count as ok here; the caller counts them by code.", "method", "result")
	serving := m.gaugeVec("holdfast_rpc_server_requests_in_flight", "Calls from other members in progress.")
	took := m.histogramVec("holdfast_rpc_server_request_duration_seconds", "Duration of calls from other members.", durations, "method")
	strangers := m.counterVec("holdfast_rpc_strangers_refused_total", "Calls from non-members that were refused.")
	return rpcMetrics{
		calls: series[callKey, callSeries]{make: func(k callKey) *callSeries {
			return &callSeries{requests.WithLabelValues(k.method, cmp.Or(string(k.code), "ok")), seconds.WithLabelValues(k.method)}
		}},
		served: series[callKey, callSeries]{make: func(k callKey) *callSeries {
			result := "ok"
			if k.code != "" {
				result = "failed"
			}
			return &callSeries{served.WithLabelValues(k.method, result), took.WithLabelValues(k.method)}
		}},
		calling: calling.WithLabelValues(), serving: serving.WithLabelValues(), strangers: strangers.WithLabelValues(),
	}
}

// RPCCalls records the start of an outgoing call.
func (m *Metrics) RPCCalls() { m.rpc.calling.Inc() }

// RPCCalled records the end of an outgoing call. code is empty on success.
func (m *Metrics) RPCCalled(method string, code api.Code, took time.Duration) {
	m.rpc.calling.Dec()
	if code != "" {
		code = knownCode(code)
	}
	s := m.rpc.calls.get(callKey{method, code})
	s.requests.Inc()
	s.seconds.Observe(took.Seconds())
}

// RPCServes records the start of an incoming call.
func (m *Metrics) RPCServes() { m.rpc.serving.Inc() }

// RPCServed records the end of an incoming call.
func (m *Metrics) RPCServed(method string, failed bool, took time.Duration) {
	m.rpc.serving.Dec()
	key := callKey{method: method}
	if failed {
		key.code = api.CodeInternal
	}
	s := m.rpc.served.get(key)
	s.requests.Inc()
	s.seconds.Observe(took.Seconds())
}

// RPCRefused counts a refused call from a non-member.
func (m *Metrics) RPCRefused() { m.rpc.strangers.Inc() }

// OverQuota counts a pin or add that was refused because it exceeds a namespace's quota.
func (m *Metrics) OverQuota() { m.overQuota.Inc() }
