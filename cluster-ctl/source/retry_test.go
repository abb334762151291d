package source

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetry(t *testing.T) {
	for name, test := range map[string]struct {
		status     int
		retryAfter string
		failures   int
		waited     time.Duration
		wantErr    string
	}{
		"seconds":   {429, "90", 2, 3 * time.Minute, ""},
		"date":      {503, "Thu, 01 Jan 2026 00:00:30 GMT", 1, 30 * time.Second, ""},
		"nonsense":  {429, "soon", 2, 750 * time.Millisecond, ""},
		"for ever":  {500, "", 99, 183750 * time.Millisecond, "tried 11 times"},
		"permanent": {403, "5", 1, 0, "refused"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				header := http.Header{"Retry-After": {test.retryAfter}, "Date": {"Thu, 01 Jan 2026 00:00:00 GMT"}}
				began, attempts := time.Now(), 0
				err := server{notify: func(string) {}}.retry(t.Context(), transient, func() error {
					if attempts++; attempts > test.failures {
						return nil
					}
					return statusError{errors.New("refused"), test.status, requestedPause(header)}
				})
				if waited := time.Since(began); waited != test.waited || (err != nil) != (test.wantErr != "") || !strings.Contains(fmt.Sprint(err), test.wantErr) {
					t.Errorf("waited %s, error %v", waited, err)
				}
			})
		})
	}
}

func TestStalledBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		body, _ := io.Pipe()
		if _, err := io.ReadAll(idleBody{body}); !transient(err) || !strings.Contains(err.Error(), "sent nothing") {
			t.Errorf("got %v", err)
		}
	})
}

// IPFS Cluster calls a pin failed as soon as one of its peers has an error with it.
func TestFailedPinsAreImported(t *testing.T) {
	for _, knowsFailed := range []bool{true, false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch status := r.FormValue("status"); {
			case strings.Contains(status, "failed") && !knowsFailed:
				http.Error(w, "unknown status", http.StatusBadRequest)
			case strings.Contains(status, "failed"):
				fmt.Fprint(w, `{"count":1,"results":[{"requestid":"1","status":"failed","pin":{"cid":"bafkqaaa"}}]}`)
			default:
				fmt.Fprint(w, `{"count":0,"results":null}`)
			}
		}))
		defer server.Close()
		pins, notes := 0, ""
		s, err := OpenWith(t.Context(), server.URL, Options{Notify: func(text string) { notes += text }})
		if err != nil {
			t.Fatal(err)
		}
		for _, err = range s.Pins {
			pins++
		}
		if err != nil || (pins == 1) != knowsFailed || strings.Contains(notes, "failed") != knowsFailed {
			t.Errorf("the service knows the status: %v; %d pins, notes %q, error %v", knowsFailed, pins, notes, err)
		}
	}
}

func TestKuboErrorInTheStream(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/v0/pin/ls" {
			fmt.Fprint(w, `{"Cid":"bafkqaaa","Type":"recursive"} {"Message":"disk error","Code":0,"Type":"error"}`)
		} else {
			fmt.Fprint(w, `{"Version":"0.43.0"}`)
		}
	}))
	defer server.Close()
	s, err := Open(t.Context(), server.URL, "")
	if err != nil {
		t.Fatal(err)
	}
	for _, err = range s.Pins {
	}
	if !strings.Contains(fmt.Sprint(err), "disk error") {
		t.Errorf("the list ended with %v", err)
	}
}

// A list of pins that a proxy has cut and ended cleanly is an error, not a shorter list.
func TestKuboListTruncated(t *testing.T) {
	for _, cut := range []struct{ stream, document string }{
		{`{"Cid":"bafkqaaa","Type":"recursive"}`, `{"Keys":{"bafkqaaa":{"Type":"recursive"}`},
		{"", ""},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path != "/api/v0/pin/ls":
				fmt.Fprint(w, `{"Version":"0.43.0"}`)
			case r.URL.Query().Get("stream") == "true":
				fmt.Fprint(w, cut.stream)
			default:
				fmt.Fprint(w, cut.document)
			}
		}))
		defer server.Close()
		s, err := Open(t.Context(), server.URL, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, err = range s.Pins {
		}
		if err == nil {
			t.Errorf("%q passes for a complete list", cut.document)
		}
	}
}
