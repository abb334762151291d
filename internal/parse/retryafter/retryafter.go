package retryafter

import (
	"net/http"
	"strconv"
	"time"
)

// maxSeconds keeps a pause within the range of time.Duration.
const maxSeconds = 1e9

// Parse returns the pause that a response asks for, which is never negative, and whether the header is valid.
// A date is compared with the server's own clock, or with now if the response has no Date.
func Parse(header http.Header, now time.Time) (pause time.Duration, valid bool) {
	text := header.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds >= 0 {
		return time.Duration(min(seconds, maxSeconds) * float64(time.Second)), true
	}
	until, err := http.ParseTime(text)
	if err != nil {
		return 0, false
	}
	if sent, err := http.ParseTime(header.Get("Date")); err == nil {
		now = sent
	}
	return max(until.Sub(now), 0), true
}
