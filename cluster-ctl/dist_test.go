package main

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestInterruptedSiteChangeStatesItsOutcome(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	}))
	defer server.Close()
	var out bytes.Buffer
	p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
	code := p.run(ctx, []string{"cluster-ctl", "--host", server.URL, "dist", "rm", "tool", "v1.0.0"})
	if code != exitCanceled || !strings.Contains(out.String(), "interrupted; the site is complete") {
		t.Errorf("exit code %d, want %d; %s", code, exitCanceled, out.String())
	}
}
