//go:build e2e

package e2e

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target/targettest"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

func s3Config(location string) target.Config {
	return target.Config{Location: location, AccessKey: fixture.S3AccessKey, SecretKey: fixture.S3SecretKey}
}

func openS3Target(t *testing.T, c target.Config) target.Target {
	t.Helper()
	to, err := target.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func TestS3Target(t *testing.T) {
	t.Parallel()
	server := fixture.StartS3(t, fixture.S3Options{})
	targettest.Conform(t, func(t *testing.T) target.Target { return openS3Target(t, s3Config(server.Location(t.Name()))) })

	t.Run("several pages", func(t *testing.T) {
		var names []string
		err := os.Mkdir(filepath.Join(server.Dir, "pages"), 0o700)
		for i := range 1100 {
			names = append(names, fmt.Sprintf("%04d", i))
			err = errors.Join(err, os.WriteFile(filepath.Join(server.Dir, "pages", names[i]), nil, 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
		targettest.WantNames(t, openS3Target(t, s3Config(server.Location("pages"))), "", names...)
	})

	t.Run("damaged upload", func(t *testing.T) {
		to, body := openS3Target(t, s3Config(server.Location(""))), new(damagedOnce)
		if err := to.Put(t.Context(), "damaged", body, 1); err != nil || body.reads.Load() != 3 {
			t.Errorf("read %d times: %v", body.reads.Load(), err)
		}
		targettest.WantContent(t, to, "damaged", []byte("a"))
	})

	t.Run("TLS", func(t *testing.T) {
		proxy := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Addr}))
		proxy.Config.ErrorLog = log.New(io.Discard, "", 0)
		proxy.StartTLS()
		defer proxy.Close()
		c := s3Config("s3:" + proxy.URL + "/" + fixture.S3Bucket)
		targettest.WantError(t, openS3Target(t, c).Delete(t.Context(), "tls"), "unknown authority", "--s3-cacert")
		c.CACert = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw})
		targettest.Put(t, openS3Target(t, c), "tls", []byte("a"))
		targettest.WantContent(t, openS3Target(t, c), "tls", []byte("a"))
	})
}

// damagedOnce has the byte "a", but another when it is read the second time.
type damagedOnce struct{ reads atomic.Int32 }

func (d *damagedOnce) ReadAt(p []byte, _ int64) (int, error) {
	if d.reads.Add(1) == 2 {
		return copy(p, "b"), nil
	}
	return copy(p, "a"), nil
}

func TestS3TargetMistakes(t *testing.T) {
	t.Parallel()
	server, pack := fixture.StartS3(t, fixture.S3Options{Region: "eu-west-1", Size: "2m"}), bytes.NewReader(make([]byte, 16<<20))
	right := s3Config(server.Location(""))
	right.Region = "eu-west-1"
	targettest.Put(t, openS3Target(t, right), "a", []byte("old"))
	for _, c := range []struct {
		want   string
		denied bool
		change func(*target.Config)
	}{
		{"credentials are wrong", true, func(c *target.Config) { c.AccessKey = "other" }},
		{"credentials are wrong", true, func(c *target.Config) { c.SecretKey += "x" }},
		{"bucket backups2 does not exist", false, func(c *target.Config) { c.Location += "2" }},
		{"set --s3-region to eu-west-1", false, func(c *target.Config) { c.Region = "" }},
		{"s3:http://", false, func(c *target.Config) { c.Location = strings.Replace(c.Location, "http", "https", 1) }},
	} {
		config := right
		c.change(&config)
		to := openS3Target(t, config)
		_, err := to.Get(t.Context(), "a", 0, -1)
		failures := []error{err, to.Put(t.Context(), "a", pack, pack.Size()), to.Delete(t.Context(), "a")}
		for _, err := range to.List(t.Context(), "") {
			failures = append(failures, err)
		}
		for _, err := range failures {
			targettest.WantError(t, err, config.Location, c.want)
			if errors.Is(err, fs.ErrPermission) != c.denied || errors.Is(err, fs.ErrNotExist) || strings.Contains(fmt.Sprint(err), fixture.S3SecretKey) {
				t.Errorf("wrong class, or a secret: %v", err)
			}
		}
	}
	to := openS3Target(t, right)
	targettest.WantError(t, to.Put(t.Context(), "a", pack, pack.Size()), "the target is full")
	targettest.WantContent(t, to, "a", []byte("old"))
	server.SetDown(true)
	targettest.WantError(t, openS3Target(t, right).Delete(t.Context(), "a"), "unreachable")
}
