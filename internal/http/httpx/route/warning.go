package route

import (
	"net/http"
	"strings"
)

// warningHeader tells the client that a successful request did less than it may expect.
const warningHeader = "X-Cluster-Warning"

// maxWarningBytes keeps the headers within the 4 KiB that nginx accepts from a server by default.
const maxWarningBytes = 1024

// Warn adds a warning to a response's headers, unless text is empty or they have many warnings already.
func Warn(h http.Header, text string) {
	if text != "" && len(strings.Join(h.Values(warningHeader), "")) < maxWarningBytes {
		h.Add(warningHeader, text)
	}
}
