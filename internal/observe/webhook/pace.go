package webhook

import (
	"net/http"
	"time"
)

// Limits on concurrent requests.
const (
	firstConcurrency  = 4   // of a webhook, before its endpoint has responded
	maxConcurrency    = 256 // of a webhook
	sharedConcurrency = 512 // divided evenly among the webhooks that are sending
)

// The circuit breaker opens after breakerFailures failures in a row. One message is then sent at a time,
// with a pause that doubles from firstPause to maxPause, until one is delivered.
const (
	breakerFailures = 5
	firstPause      = time.Second
	maxPause        = time.Minute
)

// pace limits the requests to one endpoint. The concurrency grows by one with each success, and is halved
// when the endpoint is overloaded or unreachable.
type pace struct {
	concurrency int
	failures    int       // in a row
	probes      int       // failed requests that began while the circuit breaker was open
	probeAt     time.Time // when the next request may begin while the circuit breaker is open
	retryAfter  time.Time // until when the endpoint asked for a pause
}

// open reports whether the circuit breaker is open.
func (p *pace) open() bool { return p.failures >= breakerFailures }

// limit returns how many requests may be in progress.
func (p *pace) limit() int {
	if p.open() {
		return 1
	}
	return p.concurrency
}

// resumeAt returns the time before which no request may begin.
func (p *pace) resumeAt() time.Time {
	if p.open() && p.probeAt.After(p.retryAfter) {
		return p.probeAt
	}
	return p.retryAfter
}

// succeeded records a delivery, and reports whether it closed the circuit breaker.
func (p *pace) succeeded() (recovered bool) {
	recovered = p.open()
	p.concurrency, p.failures, p.probes = min(p.concurrency+1, maxConcurrency), 0, 0
	return recovered
}

// failed records a failed request.
func (p *pace) failed(d *delivery, result Result, now time.Time) {
	switch result.Status {
	case 0, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		p.concurrency = max(1, p.concurrency/2)
		p.failures++
	default:
		if d.Attempts == 0 { // a message that is rejected again says nothing new about the endpoint
			p.failures++
		}
	}
	if p.open() {
		if d.probe {
			p.probes++
		}
		p.probeAt = now.Add(min(firstPause<<min(p.probes, 10), maxPause))
	}
	if until := now.Add(result.RetryAfter); until.After(p.retryAfter) {
		p.retryAfter = until
	}
}
