package peerfetch

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/parse/retryafter"
)

const (
	// A pause lasts as long as Retry-After says, within these limits.
	minPause = time.Second
	maxPause = 24 * time.Hour

	retired = "has retired; replace it in ipfs.source_gateways"
)

// gatewayError says why a request failed. Customers see the text, so it quotes neither the URL, nor an error
// of net/http, which may contain it, nor anything that the gateway wrote.
type gatewayError struct {
	text   string    // follows "source gateway 1"
	final  bool      // asking for the same block again is pointless
	until  time.Time // end of the pause that the gateway asks for, if any
	pauses bool      // the pause applies to all requests: they are sent after it, or fail during it if final is set
}

func (e *gatewayError) Error() string { return "the source gateway " + e.text }

var (
	errWaiting    = &gatewayError{text: "has not answered yet"}
	errSilent     = &gatewayError{text: "sent nothing for " + sourcegateway.Timeout.String()}
	errRedirect   = &gatewayError{text: "redirects to another address, which the operator must list instead", final: true}
	errWrongData  = &gatewayError{text: "sent data that does not match the CID; it must support ?format=raw", final: true}
	errLargeBlock = &gatewayError{text: "sent more than 2 MiB for one block; it must support ?format=raw", final: true}
	errWeakHash   = &gatewayError{text: "was not asked, because the hash in the CID is not secure", final: true}
	errBadCAR     = &gatewayError{text: "sent an incomplete or invalid CAR"}

	errPrivateRedirect = &gatewayError{text: "redirects to a private address, which the operator must list instead", final: true}
)

// describe converts the error of a request.
func describe(err error) *gatewayError {
	if known, ok := errors.AsType[*gatewayError](err); ok {
		return known
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return &gatewayError{text: "has a host name that does not resolve"}
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &gatewayError{text: "has a TLS certificate that this peer does not trust"}
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && (op.Op == "dial" || op.Op == "proxyconnect") {
		return &gatewayError{text: "does not accept connections"}
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return &gatewayError{text: "speaks plain HTTP, but is listed with https"}
	}
	return &gatewayError{text: "closed the connection or sent an invalid response"}
}

// refusal converts a response whose status is not 200.
func refusal(response *http.Response) *gatewayError {
	code := response.StatusCode
	e := &gatewayError{text: strings.TrimSpace(fmt.Sprintf("answered %d %s", code, http.StatusText(code)))}
	pause, given := retryafter.Parse(response.Header, time.Now())
	switch {
	case code == http.StatusTooManyRequests && sunsetPassed(response.Header):
		return &gatewayError{text: retired, final: true, pauses: true, until: time.Now().Add(min(max(pause, gatewayBackoff), maxPause))}
	case code == http.StatusGone && sunsetPassed(response.Header):
		e.text = retired
	case code == http.StatusGone: // any customer can cause it with a blocked CID, so it pauses nothing
		e.text += ": it has retired or blocks this content; list another in ipfs.source_gateways"
	}
	if code != http.StatusTooManyRequests && code != http.StatusServiceUnavailable {
		e.final = code < http.StatusInternalServerError && code != http.StatusRequestTimeout
		return e
	}
	// A bare 503 may concern only this block, so it must not keep other pins waiting.
	e.until, e.pauses = time.Now().Add(min(max(pause, minPause), maxPause)), given || code == http.StatusTooManyRequests
	if given {
		e.text += " and asks to wait until " + e.until.UTC().Format(time.RFC3339)
	}
	return e
}

// sunsetPassed reports whether a response names a time of shutdown (RFC 8594) that is over by the server's own clock.
func sunsetPassed(header http.Header) bool {
	now, err := http.ParseTime(header.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	sunset, err := http.ParseTime(header.Get("Sunset"))
	return err == nil && !sunset.After(now)
}
