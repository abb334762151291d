package kube

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// inside returns a pod whose Kubernetes API is handler.
func inside(t *testing.T, name string, handler http.HandlerFunc) Pod {
	t.Helper()
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)
	dir := t.TempDir()
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for file, data := range map[string]string{"ca.crt": string(authority), "namespace": "storage", "token": "secret\n"} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Pod{Name: name, API: strings.TrimPrefix(server.URL, "https://"), Account: dir}
}

func TestScaledDown(t *testing.T) {
	for _, test := range []struct {
		name, pod, set string
		gone           bool
	}{
		{"a restart", "holdfast-2", `{"spec": {"replicas": 3}}`, false},
		{"the highest of four goes", "holdfast-3", `{"spec": {"replicas": 3}}`, true},
		{"a name with a number in it", "my-2-3", `{"spec": {"replicas": 3}}`, true},
		{"ordinals from 5 on: the last", "holdfast-7", `{"spec": {"replicas": 3, "ordinals": {"start": 5}}}`, false},
		{"ordinals from 5 on: one more", "holdfast-8", `{"spec": {"replicas": 3, "ordinals": {"start": 5}}}`, true},
		{"ordinals from 5 on: one less", "holdfast-4", `{"spec": {"replicas": 3, "ordinals": {"start": 5}}}`, true},
		{"all are stopped", "holdfast-2", `{"spec": {"replicas": 0}}`, false},
		{"the set is deleted", "holdfast-3", `{"metadata": {"deletionTimestamp": "2026-01-02T03:04:05Z"}, "spec": {"replicas": 3}}`, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			p := inside(t, test.pod, func(w http.ResponseWriter, r *http.Request) {
				if want := "/apis/apps/v1/namespaces/storage/statefulsets/" + test.pod[:strings.LastIndex(test.pod, "-")]; r.Method != http.MethodGet || r.URL.Path != want {
					t.Errorf("asked %s %s, want %s", r.Method, r.URL.Path, want)
				}
				if r.Header.Get("Authorization") != "Bearer secret" {
					t.Errorf("shown %q", r.Header.Get("Authorization"))
				}
				fmt.Fprint(w, test.set)
			})
			if gone, err := p.ScaledDown(t.Context()); err != nil || gone != test.gone {
				t.Errorf("%v, %v", gone, err)
			}
		})
	}
}

// Failures are errors, and are not retried if a retry would not help.
func TestErrors(t *testing.T) {
	asked := atomic.Int32{}
	refuses := func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		http.Error(w, "no", http.StatusForbidden)
	}
	known := inside(t, "holdfast-3", refuses)
	noAuthority, noAccount, noAPI, noName := known, known, known, known
	noAuthority.Account = inside(t, "holdfast-3", refuses).Account // of a server with the same certificate
	if err := os.WriteFile(filepath.Join(noAuthority.Account, "ca.crt"), []byte("none"), 0o600); err != nil {
		t.Fatal(err)
	}
	noAccount.Account, noAPI.API, noName.Name = t.TempDir(), "", "holdfast"
	for want, p := range map[string]Pod{"403 Forbidden": known, "no certificate": noAuthority, "ca.crt": noAccount, "not running in a pod": noAPI, "POD_NAME": noName} {
		if gone, err := p.ScaledDown(t.Context()); gone || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, %v; want %q", p, gone, err, want)
		}
	}
	if n := asked.Load(); n != 1 {
		t.Errorf("Kubernetes was asked %d times", n)
	}
	empty := inside(t, "holdfast-3", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
	if gone, err := empty.ScaledDown(t.Context()); gone || err == nil {
		t.Errorf("a set without replicas: %v, %v", gone, err)
	}
}

// Transient errors are retried.
func TestRetry(t *testing.T) {
	asked := atomic.Int32{}
	p := inside(t, "holdfast-3", func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) == 1 {
			http.Error(w, "later", http.StatusServiceUnavailable)
			return
		}
		fmt.Fprint(w, `{"spec": {"replicas": 3}}`)
	})
	if gone, err := p.ScaledDown(t.Context()); err != nil || !gone {
		t.Errorf("%v, %v", gone, err)
	}
}

// A certificate from another CA is rejected.
func TestForeignCertificate(t *testing.T) {
	p := inside(t, "holdfast-3", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"spec": {"replicas": 3}}`) })
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	foreign, err := x509.CreateCertificate(nil, template, template, public, key)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(p.Account, "ca.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: foreign}), 0o600); err != nil {
		t.Fatal(err)
	}
	if gone, err := p.ScaledDown(t.Context()); gone || err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("%v, %v", gone, err)
	}
}
