package client

import (
	"errors"
	"net/http"
	"net/http/httptrace"
	"testing"
)

// closesFirst fails its first request as net/http does if a new connection ends before it is used.
type closesFirst struct{ calls int }

func (c *closesFirst) RoundTrip(r *http.Request) (*http.Response, error) {
	if c.calls++; c.calls == 1 {
		httptrace.ContextClientTrace(r.Context()).GotConn(httptrace.GotConnInfo{})
		return nil, errors.New("http: server closed idle connection")
	}
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

func TestUnsentRequestIsRepeated(t *testing.T) {
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodDelete} {
		transport := &closesFirst{}
		s := &sender{retry: defaultRetry, targets: []target{{base: "http://peer.invalid", http: &http.Client{Transport: transport}}}}
		if _, err := s.do(t.Context(), call{method: method, path: "/id"}); err != nil || transport.calls != 2 {
			t.Errorf("%s: %d attempts, %v", method, transport.calls, err)
		}
	}
}
