package recorder

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestWriter(t *testing.T) {
	for name, tc := range map[string]struct {
		answer func(w http.ResponseWriter)
		status int
		bytes  int64
	}{
		"nothing":           {func(http.ResponseWriter) {}, 0, 0},
		"a status":          {func(w http.ResponseWriter) { w.WriteHeader(404) }, 404, 0},
		"the first counts":  {func(w http.ResponseWriter) { w.WriteHeader(404); w.WriteHeader(200) }, 404, 0},
		"one announced":     {func(w http.ResponseWriter) { w.WriteHeader(103); w.WriteHeader(204) }, 204, 0},
		"bytes alone":       {func(w http.ResponseWriter) { _, _ = io.WriteString(w, "abc") }, 200, 3},
		"copied":            {func(w http.ResponseWriter) { _, _ = io.Copy(w, io.LimitReader(strings.NewReader("abcd"), 2)) }, 200, 2},
		"bytes of an error": {func(w http.ResponseWriter) { http.Error(w, "no", 500) }, 500, 3},
	} {
		t.Run(name, func(t *testing.T) {
			a := &Writer{ResponseWriter: httptest.NewRecorder()}
			if tc.answer(a); a.Status != tc.status || a.Bytes != tc.bytes {
				t.Errorf("%d with %d bytes, want %d with %d", a.Status, a.Bytes, tc.status, tc.bytes)
			}
		})
	}
}

func TestFlushesReachTheConnection(t *testing.T) {
	sent := httptest.NewRecorder()
	a := &Writer{ResponseWriter: sent}
	if err := http.NewResponseController(a).Flush(); err != nil || !sent.Flushed {
		t.Errorf("flushed: %t, %v", sent.Flushed, err)
	}
}
