package restapi_test

import (
	"bytes"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// adds returns a service whose Add emits outputs and then calls after.
func adds(outputs int, after func() error) *fake.Service {
	return &fake.Service{OnAdd: func(_ *multipart.Reader, _ api.AddParams, emit func(api.AddedOutput) error) error {
		for range outputs {
			if err := emit(api.AddedOutput{Name: strings.Repeat("n", 1000), Cid: cidA}); err != nil {
				return err
			}
		}
		return after()
	}}
}

func nothing() error { return nil }

func serverWith(t *testing.T, service *fake.Service, spools *spool.Store) *httptest.Server {
	server := httptest.NewServer(restapi.New(service, service, restapi.Config{Spools: spools}))
	t.Cleanup(server.Close)
	return server
}

func tempStore(t *testing.T, limits spool.Limits) *spool.Store {
	t.Helper()
	s, err := spool.Open(t.TempDir(), limits)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// A response that cannot be buffered fails with the matching status.
func TestSpoolLimitErrors(t *testing.T) {
	full := spool.New(func() (spool.File, error) { return nil, syscall.ENOSPC }, spool.Limits{})
	other := tempStore(t, spool.Limits{Memory: 1, Files: 2 << 20, Each: 2 << 20})
	waits := other.New(t.Context())
	if _, err := waits.Write(make([]byte, 1<<20)); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		spools *spool.Store
		status int
		text   string
	}{
		"the disk is full":        {full, http.StatusInsufficientStorage, "this peer's disk is full"},
		"others take the budget":  {other, http.StatusServiceUnavailable, "try again later"},
		"it is too long":          {tempStore(t, spool.Limits{Each: 1 << 20}), http.StatusRequestEntityTooLarge, "1.0 MiB"},
		"memory alone, too small": {spool.New(nil, spool.Limits{}), http.StatusServiceUnavailable, "read the response while sending"},
	} {
		for _, query := range []string{"", "?stream-channels=false"} {
			contentType, body := upload(1, 1)
			resp, err := http.Post(serverWith(t, adds(3000, nothing), test.spools).URL+"/add"+query, contentType, strings.NewReader(string(body)))
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if err != nil || resp.StatusCode != test.status || !strings.Contains(string(got), test.text) {
				t.Errorf("%s, %q: %d %.200q, %v", name, query, resp.StatusCode, got, err)
			}
		}
	}
	waits.Close()
	if memory, files := other.Used(); memory != 0 || files != 0 {
		t.Errorf("%d bytes of memory and %d of files were not given back", memory, files)
	}
}

// A directory of millions of files has a longer response than a spool holds.
func TestAddResponseLongerThanItsBuffer(t *testing.T) {
	const rounds, lines = 3, 700
	spools, caughtUp := tempStore(t, spool.Limits{Each: 1 << 20, Small: 1}), make(chan struct{}, rounds)
	server := serverWith(t, &fake.Service{OnAdd: func(_ *multipart.Reader, _ api.AddParams, emit func(api.AddedOutput) error) error {
		for i := range uint64(rounds * lines) {
			if err := emit(api.AddedOutput{Name: strings.Repeat("n", 1000), Cid: cidA, Size: i}); err != nil {
				return err
			}
			if i%lines == lines-1 {
				select {
				case <-caughtUp:
				case <-time.After(time.Minute):
					return errors.New("the client has not received the lines")
				}
			}
		}
		return api.Errorf(api.CodeNoSpace, "a late error")
	}}, spools)
	rest, err := client.New(client.Config{Addrs: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	var received uint64
	contentType, body := upload(1, 1)
	err = rest.Add(t.Context(), bytes.NewReader(body), contentType, api.NewAddParams(), func(out api.AddedOutput) error {
		if out.Size != received {
			t.Errorf("line %d arrives as line %d", out.Size, received)
		}
		if received++; received%lines == 0 {
			caughtUp <- struct{}{}
		}
		return nil
	})
	if received != rounds*lines || api.CodeOf(err) != api.CodeNoSpace {
		t.Errorf("%d lines, %v", received, err)
	}
}

// The spool budget is released however an add ends.
func TestSpoolBudgetIsReleased(t *testing.T) {
	slow.Test(t)
	for name, end := range map[string]func() error{
		"the client goes": nil,
		"success":         nothing,
		"failure":         func() error { return errors.New("it broke") },
		"panic":           func() error { panic(http.ErrAbortHandler) },
	} {
		for _, query := range []string{"", "?progress=true", "?stream-channels=false"} {
			spools := tempStore(t, spool.Limits{Memory: 1 << 20})
			written, gone := make(chan struct{}), make(chan struct{})
			var handling sync.WaitGroup
			service := adds(20_000, func() error {
				close(written)
				<-gone
				if end == nil {
					return nil
				}
				return end()
			})
			handler := restapi.New(service, service, restapi.Config{Spools: spools})
			handling.Add(1)
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				defer handling.Done()
				handler.ServeHTTP(w, r)
			}))
			conn := connect(t, server)
			contentType, body := upload(1, 1)
			send(t, conn, "/add"+query, contentType, body)
			<-written
			if _, files := spools.Used(); files == 0 {
				t.Errorf("%s, %q: nothing was kept in a file", name, query)
			}
			if end == nil {
				_ = conn.Close()
			} else {
				go func() { _, _ = io.Copy(io.Discard, conn) }()
			}
			close(gone)
			handling.Wait()
			server.Close()
			if memory, files := spools.Used(); memory != 0 || files != 0 {
				t.Errorf("%s, %q: %d bytes of memory and %d of files were not given back", name, query, memory, files)
			}
		}
	}
}
