package restapi

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"regexp"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	headerIdempotency = "Idempotency-Key"
	maxKeyBytes       = 256
)

var traceIDPattern = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,128}$`)

// traceID returns the ID of a request in responses and logs: the client's X-Request-Id if it is
// safe to log, or a random one.
func traceID(r *http.Request) string {
	if id := r.Header.Get(headerRequestID); traceIDPattern.MatchString(id) {
		return id
	}
	return randomID()
}

// requestID returns the ID that makes a write idempotent. It is bound to the method and URL, so
// reusing a key for a different pin does not return the first result.
func requestID(r *http.Request) (string, error) {
	key, err := requestKey(r)
	if err != nil || r.Header.Get(headerIdempotency) == "" {
		return key, err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s\n%s", r.Method, r.URL.RequestURI(), key))
	return hex.EncodeToString(sum[:16]), nil
}

// requestKey returns the Idempotency-Key header, or a random key if there is none.
func requestKey(r *http.Request) (string, error) {
	key := r.Header.Get(headerIdempotency)
	if key == "" {
		return randomID(), nil
	}
	if len(key) > maxKeyBytes {
		return "", api.Errorf(api.CodeInvalid, "the %s header has %d bytes; the limit is %d", headerIdempotency, len(key), maxKeyBytes)
	}
	return key, nil
}

// randomID returns a version 4 UUID. crypto/rand never fails.
func randomID() string {
	var b [16]byte
	_, _ = rand.Read(b[:])
	b[6] = b[6]&0x0f | 0x40
	b[8] = b[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
