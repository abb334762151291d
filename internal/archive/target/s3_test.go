package target_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target/targettest"
)

// These tests script the faults that a real server does not produce on demand. TestS3Target in
// test/e2e uses a real one.

const location = "s3:http://127.0.0.1:9000/bucket/prefix"

// pipes is a listener in memory.
type pipes chan net.Conn

func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }
func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// scripted returns a target whose requests, numbered from 1, go to handle, and their count.
func scripted(t *testing.T, limit uint64, handle func(n int, w http.ResponseWriter, r *http.Request)) (target.Target, *atomic.Int32) {
	return scriptedAt(t, location, "127.0.0.1:9000", limit, handle)
}

// scriptedAt is scripted for a location whose requests must go to host.
func scriptedAt(t *testing.T, location, host string, limit uint64, handle func(int, http.ResponseWriter, *http.Request)) (target.Target, *atomic.Int32) {
	requests, listener := new(atomic.Int32), make(pipes)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(int(requests.Add(1)), w, r) })}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close(); time.Sleep(time.Hour) })
	to := mustOpen(t, target.Config{Location: location, AccessKey: "key", SecretKey: "hunter2", BytesPerSecond: limit})
	target.DialWith(to, func(_ context.Context, _, address string) (net.Conn, error) {
		if address != host {
			t.Errorf("dialed %s", address)
		}
		near, far := net.Pipe()
		listener <- far
		return near, nil
	})
	return to, requests
}

func refuse(w http.ResponseWriter, r *http.Request, status int, code, message string) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
}

func serve(w http.ResponseWriter, r *http.Request, etag string, data []byte) {
	w.Header().Set("ETag", `"`+etag+`"`)
	http.ServeContent(w, r, "", time.Now(), bytes.NewReader(data))
}

// cut sends the first 1000 bytes of a response, waits, and breaks the connection.
type cut struct {
	http.ResponseWriter
	wait time.Duration
}

func (c cut) Write(p []byte) (int, error) {
	n, _ := c.ResponseWriter.Write(p[:min(len(p), 1000)])
	c.ResponseWriter.(http.Flusher).Flush()
	time.Sleep(c.wait)
	return n, io.ErrClosedPipe
}

func TestOpenRefusesMistakes(t *testing.T) {
	for location, want := range map[string]string{
		"":                                      "is empty",
		" /backups":                             "white space",
		"~/backups":                             "full path",
		"s3://bucket":                           "does not name a server",
		"s3://bucket/prefix":                    "s3:https://s3.REGION.amazonaws.com/BUCKET/PREFIX",
		location + "?addressing=virtual":        "IP address",
		location + "?addressing=dns":            "?addressing=virtual",
		"s3:127.0.0.1/bucket":                   "does not name a server",
		"s3:https:/127.0.0.1/bucket":            "does not name a server",
		"s3:https://key:hunter2/bucket":         "does not name a server",
		"S3:https://127.0.0.1/bucket":           "neither a directory nor",
		"s3//bucket":                            "neither a directory nor",
		"https://key:hunter2@127.0.0.1/bucket":  "neither a directory nor",
		"sftp:user@host:/backups":               "neither a directory nor",
		"b2:bucket":                             "neither a directory nor",
		"s3:https://key:hunter2@127.0.0.1/b":    "must not contain credentials",
		"s3:https://key:a/hunter2@127.0.0.1/b":  "must not contain credentials",
		"s3:https://127.0.0.1/bucket?k=hunter2": "must not contain credentials",
		"s3:https://127.0.0.1/":                 "has no bucket",
		"s3:https://127.0.0.1/a b c":            "invalid characters",
		"s3:https://127.0.0.1/bucket/../other":  "the prefix has",
	} {
		_, err := target.Open(target.Config{Location: location, AccessKey: "key", SecretKey: "hunter2"})
		if targettest.WantError(t, err, want); strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("the secret is in %q", err)
		}
	}
	for want, c := range map[string]target.Config{
		"AWS_SECRET_ACCESS_KEY": {Location: location, AccessKey: "key"},
		"line break":            {Location: location, AccessKey: "key", SecretKey: "secret\r"},
		"PEM":                   {Location: location, AccessKey: "key", SecretKey: "secret", CACert: []byte("text")},
	} {
		_, err := target.Open(c)
		targettest.WantError(t, err, location, want)
	}
	for _, path := range []string{"backups", "./a:b", "/mnt/a:b", "s3/backups"} {
		mustOpen(t, target.Config{Location: path})
	}
}

func TestS3Refusals(t *testing.T) {
	for _, c := range []struct {
		status     int
		code, want string
		attempts   int
	}{
		{503, "SlowDown", "load", target.MaxAttempts},
		{507, "XMinioStorageFull", "the target is full", 1},
		{403, "QuotaExceeded", "the target is full", 1},
		{403, "AccessDenied", "allow these credentials", 1},
		{403, "RequestTimeTooSkewed", "clock", 1},
		{301, "PermanentRedirect", "region us-east-1", 1},
		{307, "TemporaryRedirect", "not followed", 1},
		{405, "", "S3 API", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			to, requests := scripted(t, 0, func(_ int, w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Location", "http://127.0.0.1:9001/bucket")
				refuse(w, r, c.status, c.code, "no")
			})
			err := to.Put(t.Context(), "a", strings.NewReader("a"), 1)
			targettest.WantError(t, err, location, "write a", c.want)
			if int(requests.Load()) != c.attempts || errors.Is(err, fs.ErrPermission) != (c.code == "AccessDenied") {
				t.Errorf("%s: %d requests, %v", c.code, requests.Load(), err)
			}
		})
	}
}

func TestS3Unreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to, dials := mustOpen(t, target.Config{Location: location, AccessKey: "key", SecretKey: "secret"}), 0
		target.DialWith(to, func(context.Context, string, string) (net.Conn, error) { dials++; return nil, syscall.ECONNREFUSED })
		_, err := to.Get(t.Context(), "a", 0, -1)
		if targettest.WantError(t, err, location, "unreachable", "connection refused"); dials != target.FirstAttempts {
			t.Errorf("dialed %d times", dials)
		}
	})
}

func TestS3Stalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to, _ := scripted(t, 0, func(int, http.ResponseWriter, *http.Request) { time.Sleep(10 * time.Minute) })
		targettest.WantError(t, to.Put(t.Context(), "a", bytes.NewReader(make([]byte, 1<<20)), 1<<20), location, "no progress for 1m")
		targettest.WantError(t, to.Delete(t.Context(), "a"), "no progress")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := to.Get(ctx, "a", 0, -1); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	})
}

// A slow server, a low limit and a reader that pauses are no stalls.
func TestS3Slow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := targettest.Random(500_000)
		to, requests := scripted(t, 0, func(_ int, _ http.ResponseWriter, r *http.Request) {
			for err := error(nil); err == nil; time.Sleep(5 * time.Second) {
				_, err = io.CopyN(io.Discard, r.Body, 8000)
			}
		})
		targettest.Put(t, to, "a", data)
		limited, more := scripted(t, 1000, func(_ int, w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			serve(w, r, "1", data)
		})
		start := time.Now()
		r, err := limited.Get(t.Context(), "a", 0, -1)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		targettest.Put(t, limited, "b", data)
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, data) {
			t.Errorf("read %d bytes: %v", len(got), err)
		}
		if took := time.Since(start).Round(time.Second); took != 1000*time.Second || requests.Load() != 1 || more.Load() != 2 {
			t.Errorf("1 MB at 1 kB/s took %s; %d and %d requests", took, requests.Load(), more.Load())
		}
	})
}

func TestS3PutRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data, stored := targettest.Random(100_000), []byte(nil)
		to, requests := scripted(t, 0, func(n int, w http.ResponseWriter, r *http.Request) {
			switch {
			case n == 1:
				panic(http.ErrAbortHandler)
			case n == 2:
				refuse(w, r, 500, "InternalError", "")
			case r.Header.Get("Content-MD5") == "":
				refuse(w, r, 400, "InvalidRequest", "Content-MD5 HTTP header is required for Put Object requests with Object Lock parameters")
			default:
				stored, _ = io.ReadAll(r.Body)
			}
		})
		targettest.Put(t, to, "a", data)
		targettest.Put(t, to, "b", data)
		if !bytes.Equal(stored, data) || requests.Load() != 5 {
			t.Errorf("stored %d bytes in %d requests", len(stored), requests.Load())
		}
	})
}

// Every connection breaks or hangs after 1000 bytes, far more often than a request is retried.
func TestS3GetResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := targettest.Random(30_000)
		to, _ := scripted(t, 0, func(n int, w http.ResponseWriter, r *http.Request) {
			serve(cut{w, time.Duration(n%2) * 10 * time.Minute}, r, "1", data)
		})
		targettest.WantContent(t, to, "a", data)
		if got, err := targettest.Get(t.Context(), to, "a", 500, 20_250); err != nil || !bytes.Equal(got, data[500:20_750]) {
			t.Errorf("read %d bytes: %v", len(got), err)
		}
	})
}

func TestS3GetReturnsNoWrongBytes(t *testing.T) {
	data := targettest.Random(3000)
	for want, second := range map[string]http.HandlerFunc{
		"was replaced": func(w http.ResponseWriter, r *http.Request) { serve(w, r, "2", data) },
		"while it was": func(w http.ResponseWriter, r *http.Request) { serve(w, r, "2", data[:10]) },
		"ignores":      func(w http.ResponseWriter, r *http.Request) { r.Header.Del("Range"); serve(w, r, "1", data) },
		"unreachable":  func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		synctest.Test(t, func(t *testing.T) {
			to, _ := scripted(t, 0, func(n int, w http.ResponseWriter, r *http.Request) {
				if n == 1 {
					serve(cut{w, 0}, r, "1", data)
				} else {
					second(w, r)
				}
			})
			got, err := targettest.Get(t.Context(), to, "a", 0, -1)
			if targettest.WantError(t, err, "read a", want); !bytes.Equal(got, data[:1000]) {
				t.Errorf("%s: read %d bytes", want, len(got))
			}
		})
	}
}

// A listing continues after a failed page, and a cancelled one does not pass for complete.
func TestS3ListResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to, _ := scripted(t, 0, func(_ int, w http.ResponseWriter, r *http.Request) {
			const page = "<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>next</NextContinuationToken>" +
				"<Contents><Key>prefix/%s/</Key></Contents><Contents><Key>prefix/%[2]s/1</Key></Contents></ListBucketResult>"
			switch {
			case r.FormValue("continuation-token") != "":
				refuse(w, r, 503, "SlowDown", "")
			case r.FormValue("start-after") == "prefix/a/1":
				fmt.Fprintf(w, page, false, "b")
			default:
				fmt.Fprintf(w, page, true, "a")
			}
		})
		targettest.WantNames(t, to, "", "a/1", "b/1")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var last error
		for _, last = range to.List(ctx, "") {
			cancel()
		}
		if !errors.Is(last, context.Canceled) {
			t.Errorf("a cancelled listing ended with %v", last)
		}
	})
}

// A write-once store refuses the repetition of an upload whose response was lost.
func TestRepeatedUploadToAWriteOnceStore(t *testing.T) {
	for _, stored := range []string{"ours", "else"} {
		synctest.Test(t, func(t *testing.T) {
			to, _ := scripted(t, 0, func(n int, w http.ResponseWriter, r *http.Request) {
				switch {
				case n == 1:
					refuse(w, r, http.StatusGatewayTimeout, "Timeout", "")
				case r.Method == http.MethodPut:
					refuse(w, r, http.StatusForbidden, "AccessDenied", "")
				default:
					serve(w, r, "1", []byte(stored))
				}
			})
			if err := to.Put(t.Context(), "a", strings.NewReader("ours"), 4); (err == nil) != (stored == "ours") {
				t.Errorf("with %q stored: %v", stored, err)
			}
		})
	}
}
