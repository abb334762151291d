package restapi_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// Behind nginx, a pause ends the request of a client that resumes, and of no other. Half a line has no effect.
func TestBulkPausesBehindAProxy(t *testing.T) {
	for target, want := range map[string][]string{
		"/pins?line=1": {cidA.String(), `"reason":"unavailable"`},
		"/pins":        {cidA.String(), cidB.String(), `{"end":true}`},
	} {
		synctest.Test(t, func(t *testing.T) {
			t.Cleanup(func() { synctest.Sleep(time.Second) }) // net/http lingers after an unread body
			reader, writer := io.Pipe()
			defer writer.Close()
			go fmt.Fprintf(writer, "{\"cid\":%q}\n{\"cid\":", cidA)
			defer time.AfterFunc(time.Minute, func() { fmt.Fprintf(writer, "%q}\n", cidB); writer.Close() }).Stop()
			r, err := http.NewRequestWithContext(t.Context(), "POST", "http://peer"+target, reader)
			if err != nil {
				t.Fatal(err)
			}
			r.Close = true
			r.Header = http.Header{"Content-Type": {"application/x-ndjson"}, "X-Stream-End": {"true"}, "Idempotency-Key": {"k"}, "Via": {"proxy"}}
			service := &fake.Service{OnBulk: echo(nil)}
			resp, err := pipeClient(t, &http.Server{Handler: restapi.New(service, service, restapi.Config{})}).Do(r)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			lines := strings.Split(strings.TrimSpace(string(body)), "\n")
			for i := range want {
				if err != nil || len(lines) != len(want) || !strings.Contains(lines[i], want[i]) {
					t.Fatalf("%s: %s%v", target, body, err)
				}
			}
		})
	}
}

// The clients of the first releases keep the request open, and a program may wait for each result before its next line.
func TestBulkAnswersWhileTheClientWaits(t *testing.T) {
	reader, writer := io.Pipe()
	defer writer.Close()
	go fmt.Fprintf(writer, "\n{\"cid\":%q}\n{\"cid\":", cidA)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	defer context.AfterFunc(ctx, func() { writer.Close() })()
	r, err := http.NewRequestWithContext(ctx, "POST", "http://peer/pins", reader)
	if err != nil {
		t.Fatal(err)
	}
	r.Header = http.Header{"Content-Type": {"application/x-ndjson"}, "Expect": {"100-continue"}}
	service := &fake.Service{OnBulk: echo(nil)}
	resp, err := pipeClient(t, &http.Server{Handler: restapi.New(service, service, restapi.Config{})}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	results := bufio.NewReader(resp.Body)
	if first, err := results.ReadString('\n'); err != nil || !strings.Contains(first, cidA.String()) {
		t.Fatalf("the first result: %s%v", first, err)
	}
	fmt.Fprintf(writer, "%q}\n", cidB)
	if second, err := results.ReadString('\n'); err != nil || !strings.Contains(second, cidB.String()) {
		t.Fatalf("the second result: %s%v", second, err)
	}
}

// Otherwise each request would wait for a commit, or for two round trips to the leader, with its lines unread.
func TestBulkReadsOnBeforeTheFirstResult(t *testing.T) {
	reader, writer := io.Pipe()
	defer writer.Close()
	second := make(chan struct{})
	go func() {
		fmt.Fprintf(writer, "{\"cid\":%q}\n", cidA)
		<-second
		fmt.Fprintf(writer, "{\"cid\":%q}\n", cidB)
		writer.Close()
	}()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, "POST", "http://peer/pins", reader)
	if err != nil {
		t.Fatal(err)
	}
	r.Header = http.Header{"Content-Type": {"application/x-ndjson"}, "Expect": {"100-continue"}}
	service := &fake.Service{OnBulk: func(lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkResult] {
		var all []api.BulkLine
		for line := range lines {
			if all = append(all, line); len(all) == 1 {
				close(second)
			}
		}
		return echo(nil)(slices.Values(all))
	}}
	resp, err := pipeClient(t, &http.Server{Handler: restapi.New(service, service, restapi.Config{})}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	results, err := io.ReadAll(resp.Body)
	if kind := resp.Header.Get("Content-Type"); err != nil || strings.Count(string(results), "\n") != 2 || kind != "application/x-ndjson" {
		t.Errorf("%s: %s%v", kind, results, err)
	}
}
