package route

import (
	"net/http"
	"strings"
	"unicode"
)

// warningHeader tells the client that a successful request did less than it may expect.
const warningHeader = "X-Cluster-Warning"

// maxWarningBytes keeps the headers within the 4 KiB that nginx accepts from a server by default.
const maxWarningBytes = 2048

// minWarningBytes is the least that is worth sending of a warning that does not fit.
const minWarningBytes = 200

// Warn adds a warning to a response's headers, unless text is empty or they have it already. It shortens or
// omits one that does not fit, and replaces control characters.
func Warn(h http.Header, text string) {
	if text == "" {
		return
	}
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
	room := maxWarningBytes - len(warningHeader)
	for _, earlier := range h.Values(warningHeader) {
		if earlier == text {
			return
		}
		room -= len(warningHeader) + len(earlier)
	}
	switch {
	case len(text) <= room:
		h.Add(warningHeader, text)
	case room >= minWarningBytes:
		h.Add(warningHeader, strings.ToValidUTF8(text[:room-len("...")], "")+"...")
	}
}

// DropWarnings removes the warnings from a response's headers.
func DropWarnings(h http.Header) { h.Del(warningHeader) }
