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

	// Google needs the right to delete for an overwrite too: https://cloud.google.com/storage/docs/access-control/iam-xml
	t.Log("write-once")
	var written sync.Map
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		refused := r.Method == http.MethodDelete
		if r.Method == http.MethodPut {
			if _, refused = written.LoadOrStore(r.URL.Path, true); refused {
				t.Errorf("%s is overwritten", r.URL.Path)
			}
		}
		return refused && refuseS3(w, r, http.StatusForbidden, "AccessDenied", "Access denied.")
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

	// https://github.com/minio/minio/blob/002ddea90677/cmd/api-errors.go
	// https://github.com/ceph/ceph/blob/0c03dcb259ad/src/rgw/rgw_http_errors.h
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

	// https://developers.cloudflare.com/r2/api/error-codes
	t.Log("a bucket lock on the snapshots, as in R2")
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		return r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "/snapshots/") &&
			refuseS3(w, r, http.StatusForbidden, "ObjectLockedByBucketPolicy", "")
	})
	tool.want(1, "retention", "prune", "--forget", ids[1])

	// Google keeps deleted objects by default: https://cloud.google.com/storage/docs/soft-delete
	// It has no header for a delete marker: https://cloud.google.com/storage/docs/xml-api/reference-headers
	t.Log("soft delete")
	follow(func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("X-Guploader-Uploadid", "1")
		return false
	})
	tool.want(0, "soft delete", "prune", "--dry-run", "--forget", ids[1])

	// https://backblaze.com/apidocs/s3-delete-object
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

	t.Log("demands on uploads")
	var throttled atomic.Bool
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.Method != http.MethodPut:
		case r.Header.Get("Content-Length") == "": // https://developers.cloudflare.com/r2/api/error-codes
			return refuseS3(w, r, http.StatusLengthRequired, "MissingContentLength", "")
		case r.Header.Get("Content-MD5") == "": // with Object Lock: https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html
			return refuseS3(w, r, http.StatusBadRequest, "InvalidRequest", "Content-MD5 HTTP header is required")
		case !throttled.Swap(true): // https://docs.wasabi.com/docs/rest-api-introduction
			return refuseS3(w, r, http.StatusForbidden, "RequestRateLimitExceeded", "")
		}
		return false
	})
	tool.must("run")

	// DigitalOcean Spaces: https://github.com/minio/mc/issues/3067
	t.Log("no continuation token")
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		v2 := r.URL.Query().Has("list-type")
		if v2 {
			fmt.Fprint(w, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")
		}
		return v2
	})
	tool.must("run")
	tool.must("verify")

	// https://docs.wasabi.com/docs/rest-api-introduction
	t.Log("an unknown 403")
	follow(func(w http.ResponseWriter, r *http.Request) bool {
		return refuseS3(w, r, http.StatusForbidden, "AccountProblem", "the invoice is unpaid")
	})
	tool.want(1, "the invoice is unpaid", "run")

	// https://www.alibabacloud.com/help/en/oss/developer-reference/compatibility-with-amazon-s3 names no code; this is the one that clients report.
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

func TestBackupToAnEmptiedTarget(t *testing.T) {
	t.Parallel()
	p, dir := newCluster(t, 1, nil).peers[0], filepath.Join(t.TempDir(), "backup")
	tool, set := newBackupTool(p, dir), []string{"schedule", "set", "--every", "1h"}
	tool.must(set...)
	p.awaitOutput("never", false, "backup", "status")
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	tool.want(1, "is now empty", "run")
	tool.want(1, "--clear archive", set...)
	p.onceSupported("name create site")
	tool.want(2, "--skip-secrets", append(set, "--clear", "archive")...)
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("a refused schedule has left %v: %v", files, err)
	}
	tool.must(append(set, "--clear", "archive", "--skip-secrets")...)
}
