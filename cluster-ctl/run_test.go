package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel() // Ctrl-C while the peer does not respond
		<-r.Context().Done()
	}))
	defer server.Close()
	var out, errOut bytes.Buffer
	p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &errOut}}
	if code := p.run(ctx, []string{"cluster-ctl", "--host", server.URL, "id"}); code != exitCanceled {
		t.Errorf("exit code %d, want %d; %s", code, exitCanceled, errOut.String())
	}
	if out.Len() > 0 {
		t.Errorf("printed %q", out.String())
	}
}

func TestProgressGoesToStderr(t *testing.T) {
	fake := newFakeCluster()
	server := httptest.NewServer(restapi.New(fake, fake, restapi.Config{}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, bytes.Repeat([]byte("x"), 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, errOut bytes.Buffer
	p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &errOut, Terminal: true}}
	if code := p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "add", file}); code != exitOK {
		t.Fatalf("exit code %d: %s", code, errOut.String())
	}
	if lines := strings.Count(out.String(), "\n"); lines != 1 || !strings.HasPrefix(out.String(), "added ") {
		t.Errorf("standard output is %q", out.String())
	}
	if !strings.Contains(errOut.String(), "sent ") {
		t.Errorf("no progress on the error stream: %q", errOut.String())
	}
}

func TestBenchmarkOutput(t *testing.T) {
	for want, result := range map[string]benchResult{
		"pins: 4 in 2.00 s with 64 clients: 2/s, p50 1.50 ms, p99 2.00 ms, max 3.0 ms\n":        {Name: "pins", Clients: 64, Count: 4, Seconds: 2, PerSecond: 2, P50: 1.5, P99: 2, Max: 3},
		"bulk: 4 in 2.00 s with 1 client: 2/s, longest gap between results 3.0 ms\n":            {Name: "bulk", Clients: 1, Count: 4, Seconds: 2, PerSecond: 2, Max: 3},
		"add: 1 in 2.00 s with 1 client: 1/s, p50 2.00 ms, p99 2.00 ms, max 2.0 ms, 0.5 MB/s\n": {Name: "add", Clients: 1, Count: 1, Bytes: 1e6, Seconds: 2, PerSecond: 0.75, P50: 2, P99: 2, Max: 2},
	} {
		var out strings.Builder
		if writeBench(&out, result); out.String() != want {
			t.Errorf("%q, not %q", out.String(), want)
		}
	}
}

// Benchmark pins expire in case the benchmark is killed, unless --keep is set.
func TestBenchmarkLeavesNothing(t *testing.T) {
	t.Parallel()
	var cases sync.WaitGroup // concurrent, because the client retries the closed server for seconds
	defer cases.Wait()
	for _, kind := range []string{"pins", "bulk"} {
		for _, keep := range []bool{false, true} {
			ctx, kill := context.WithCancel(t.Context())
			cases.Go(func() {
				fake := newFakeCluster()
				server := httptest.NewServer(restapi.New(fake, fake, restapi.Config{}))
				out := writerFunc(func([]byte) { server.CloseClientConnections(); server.Close(); kill() })
				p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: out, Err: io.Discard}}
				p.run(ctx, []string{"cluster-ctl", "--host", server.URL, "bench", kind, "--count", "3", fmt.Sprintf("--keep=%t", keep)})
				server.Close()
				kill()
				if len(fake.pins) != 3 {
					t.Errorf("%d pins are left of %s", len(fake.pins), kind)
				}
				for _, pin := range fake.pins {
					if left := time.Until(pin.ExpireAt); pin.ExpireAt.IsZero() != keep || !keep && (left <= 0 || left > benchTTL) {
						t.Errorf("%s, keep %t: a pin expires at %s", kind, keep, pin.ExpireAt)
					}
				}
			})
			<-ctx.Done() // urfave/cli modifies package variables while it parses, so only the cleanups may overlap
		}
	}
}

// An add can take longer than the lifetime of its pin.
func TestBenchmarkOfALongAdd(t *testing.T) {
	for keep, want := range map[bool]time.Duration{true: 0, false: benchTTL} {
		var asked api.AddParams
		service := &fake.Service{OnAdd: func(_ *multipart.Reader, params api.AddParams, _ func(api.AddedOutput) error) error {
			asked = params
			return nil
		}}
		server := httptest.NewServer(restapi.New(service, service, restapi.Config{}))
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: io.Discard, Err: io.Discard}}
		p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "bench", "add", "--size", "1000", fmt.Sprintf("--keep=%t", keep)})
		server.Close()
		if asked.ExpireIn != want || asked.ExpireAt.IsZero() != keep {
			t.Errorf("keep %t: it stays for %s, until %s", keep, asked.ExpireIn, asked.ExpireAt)
		}
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) {
	f(b)
	return len(b), nil
}

// Redraw replaces the previous output and truncates it to the terminal's height.
func TestRedraw(t *testing.T) {
	var out strings.Builder
	screen := show.Screen{Out: &out, Lines: func() int { return 4 }}
	draw := func(text string) string {
		out.Reset()
		if err := screen.Redraw(func(to *show.Screen) error {
			_, err := io.WriteString(to.Out, text)
			return err
		}); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	if got := draw("a\nb\n"); got != "\x1b[H\x1b[?7la\x1b[K\nb\x1b[K\n\x1b[J\x1b[?7h" {
		t.Errorf("%q", got)
	}
	if got := draw("1\n2\n3\n4\n5\n"); strings.Count(got, "\n") != 3 || !strings.Contains(got, "2\x1b[K\n… and 3 more lines") {
		t.Errorf("%q", got)
	}
	screen.Columns = func() int { return 3 }
	if got := draw("abc\nab\n"); !strings.Contains(got, "abc\nab\x1b[K\n") {
		t.Errorf("a line that fills the terminal: %q", got)
	}
	screen.JSON = true
	if got := draw("{}\n"); got != "{}\n" {
		t.Errorf("%q", got)
	}
}

// The mass-unpin prompt accepts yes and treats anything else as no.
func TestMassUnpinPrompt(t *testing.T) {
	fake := newFakeCluster()
	server := httptest.NewServer(restapi.New(fake, fake, restapi.Config{}))
	defer server.Close()
	run := func(answer string, args ...string) (int, string) {
		var out, errOut bytes.Buffer
		p := &program{in: strings.NewReader(answer), interactive: true, Screen: show.Screen{Out: &out, Err: &errOut}}
		return p.run(t.Context(), append([]string{"cluster-ctl", "--host", server.URL}, args...)), errOut.String()
	}
	const id = "bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi"
	if code, text := run("", "pin", "add", "--name", "massive", id); code != exitOK {
		t.Fatal(text)
	}
	if code, text := run("\n", "pin", "rm", id); code != exitPeerError || !strings.Contains(text, "Continue? [y/N] ") {
		t.Errorf("without an answer: %d, %s", code, text)
	}
	if code, text := run("y\n", "pin", "rm", "--ns", id); code != exitOK || len(fake.pins) != 0 {
		t.Errorf("with a yes: %d, %s", code, text)
	}
}

func TestLinesSentBeforeARefusalAreCounted(t *testing.T) {
	cluster, massive, small := newFakeCluster(), rawCid(t, "massive"), rawCid(t, "small")
	for name, id := range map[string]api.Cid{"massive": massive, "small": small} {
		if _, err := cluster.Pin(t.Context(), api.PinRequest{Cid: id, Options: api.PinOptions{Name: name}}); err != nil {
			t.Fatal(err)
		}
	}
	service := &fake.Service{OnBulk: func(lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkResult] {
		return cluster.Bulk(t.Context(), slices.Values(slices.Collect(lines))) // no result until all lines have arrived
	}}
	server := httptest.NewServer(restapi.New(service, service, restapi.Config{}))
	defer server.Close()
	var out bytes.Buffer
	p := &program{in: strings.NewReader(massive.String() + "\n" + small.String() + "\n"), Screen: show.Screen{Out: &out, Err: &out}}
	code := p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "pin", "rm", "--from", "-"})
	if code != exitPeerError || !strings.Contains(out.String(), "stopped for a confirmation: 1 done, 0 failed") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}

func TestBenchmarkRemovesItsProtectedPin(t *testing.T) {
	for _, protect := range []bool{false, true} {
		var unpins []api.UnpinRequest
		service := &fake.Service{
			OnAdd: func(_ *multipart.Reader, _ api.AddParams, emit func(api.AddedOutput) error) error {
				return emit(api.AddedOutput{Cid: rawCid(t, "root")})
			},
			OnUnpin: func(r api.UnpinRequest) (api.PinResult, error) {
				unpins = append(unpins, r)
				return api.PinResult{}, nil
			},
		}
		server := httptest.NewServer(restapi.New(service, service, restapi.Config{}))
		args := []string{"cluster-ctl", "--host", server.URL, "bench", "add", "--size", "1000"}
		if protect {
			args = append(args, "--protect")
		}
		code := (&program{Screen: show.Screen{Out: io.Discard, Err: io.Discard}}).run(t.Context(), args)
		server.Close()
		if code != exitOK || len(unpins) != 1 || unpins[0].Force != protect {
			t.Errorf("protect %t: exit code %d, unpins %+v", protect, code, unpins)
		}
	}
}
