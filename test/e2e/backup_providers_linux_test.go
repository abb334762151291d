//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// providerRule answers a request as a provider would, or returns false to pass it on to the real server.
type providerRule func(http.ResponseWriter, *http.Request) bool

func refuseS3(w http.ResponseWriter, r *http.Request, status int, code, message string) bool {
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
	return true
}

// startProvider returns the URL of a proxy in front of a server, and a function that sets its rule.
func startProvider(t *testing.T, server *fixture.S3) (address string, follow func(providerRule)) {
	var current atomic.Pointer[providerRule]
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Addr})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if rule := current.Load(); rule == nil || !(*rule)(w, r) {
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL, func(rule providerRule) { current.Store(&rule) }
}

// want checks the exit code and the output of a command.
func (b backupTool) want(code int, text string, args ...string) {
	b.peer.t.Helper()
	cmd := b.command(args...)
	if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
		b.peer.t.Fatalf("backup %v: %v, want code %d and %q in\n%s", args, err, code, text, out)
	}
}

func TestBackupToProviders(t *testing.T) {
	t.Parallel()
	p, server := newCluster(t, 1, nil).peers[0], fixture.StartS3(t, fixture.S3Options{Domain: "s3.localhost"})
	address, follow := startProvider(t, server)
	tool := newBackupTool(p, "s3:"+address+"/"+fixture.S3Bucket, server.Env...)

	t.Log("write-once")
	var written sync.Map
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		refused := r.Method == http.MethodDelete
		if r.Method == http.MethodPut {
			if _, refused = written.LoadOrStore(r.URL.Path, true); refused {
				t.Errorf("%s is overwritten", r.URL.Path)
			}
		}
		return refused && refuseS3(w, r, http.StatusForbidden, "AccessDenied", "no storage.objects.delete access")
	})
	for i := range 4 {
		p.addEverywhere(1000 + i)
		tool.must("run")
	}
	tool.must("run")
	for range 2 {
		tool.must("schedule", "set", "--every", "1h")
		p.awaitOutput("never", false, "backup", "status")
	}
	tool.must("schedule", "rm")
	if err := os.RemoveAll(filepath.Join(server.Dir, "locks")); err != nil { // instead of waiting until they are stale
		t.Fatal(err)
	}
	ids := tool.snapshots()

	t.Log("full, as MinIO and Ceph report it")
	for _, full := range []struct {
		status, keep int
		code         string
	}{{http.StatusBadRequest, 3, "XMinioAdminBucketQuotaExceeded"}, {http.StatusForbidden, 2, "QuotaExceeded"}} {
		follow(func(w http.ResponseWriter, r *http.Request) bool {
			return r.Method == http.MethodPut && refuseS3(w, r, full.status, full.code, "")
		})
		tool.want(1, "the target is full", "run")
		tool.want(0, `"deleted_packs": 1`, strings.Fields("prune --forget "+strings.Join(ids[full.keep:], " --forget "))...)
		ids = ids[:full.keep]
	}

	t.Log("versioned")
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodDelete {
			w.Header().Set("X-Amz-Delete-Marker", "true")
		}
		return false
	})
	tool.want(0, "hidden_bytes", "prune", "--forget", ids[1])

	t.Log("a proxy's 404 for two seconds")
	began := sync.OnceValue(time.Now)
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		down := strings.HasSuffix(r.URL.Path, ".car") && time.Since(began()) < 2*time.Second
		if down {
			http.NotFound(w, r)
		}
		return down
	})
	tool.must("verify")

	t.Log("an unknown 403")
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		return refuseS3(w, r, http.StatusForbidden, "AccountProblem", "the invoice is unpaid")
	})
	tool.want(1, "the invoice is unpaid", "run")

	t.Log("virtual-hosted; HTTP_PROXY stands in for DNS")
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		return !strings.HasPrefix(r.Host, fixture.S3Bucket+".") && refuseS3(w, r, http.StatusForbidden, "SecondLevelDomainForbidden", "")
	})
	tool.want(1, "?addressing=virtual", "run")
	location := "s3:" + strings.Replace(address, "127.0.0.1", "s3.localhost", 1) + "/" + fixture.S3Bucket + "?addressing=virtual"
	tool = newBackupTool(p, location, append(server.Env, "HTTP_PROXY="+address)...)
	tool.must("run")
	tool.must("verify")
}

func TestBackupToAnEmptyMountPoint(t *testing.T) {
	t.Parallel()
	p, dir := newCluster(t, 1, nil).peers[0], filepath.Join(t.TempDir(), "backup")
	tool, set := newBackupTool(p, dir), []string{"schedule", "set", "--every", "1h"}
	tool.must(set...)
	p.awaitOutput("never", false, "backup", "status")
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	tool.want(1, "had a backup", "run")
	tool = newBackupTool(p, dir) // with another cache
	tool.want(1, "schedule rm", set...)
	tool.must("schedule", "rm")
	tool.must(set...)
}
