package main

import (
	"go/build"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

func TestIsReady(t *testing.T) {
	if isReady(t.Context(), t.TempDir()) {
		t.Error("ready without a peer")
	}
	for status, want := range map[int]bool{http.StatusOK: true, http.StatusNoContent: true, http.StatusServiceUnavailable: false} {
		dir := t.TempDir()
		listener, err := net.Listen("unix", filepath.Join(dir, datadir.SocketFile))
		if err != nil {
			t.Fatal(err)
		}
		routes := http.NewServeMux()
		routes.HandleFunc("GET /health/ready", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		peer := &httptest.Server{Listener: listener, Config: &http.Server{Handler: routes}}
		peer.Start()
		t.Cleanup(peer.Close)
		if got := isReady(t.Context(), dir); got != want {
			t.Errorf("status %d: ready is %t", status, got)
		}
	}
}

func TestImportsOnlyTheStandardLibrary(t *testing.T) {
	program, err := build.ImportDir(".", 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range program.Imports {
		if strings.Contains(path, ".") {
			t.Errorf("%s makes every health check slower", path)
		}
	}
}
