package syntax

import (
	"net/url"
	"strings"
)

// RedactURL reduces a URL to its scheme and host, because services put keys in every other part. Other
// text is returned unchanged.
func RedactURL(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	at, err := url.Parse(strings.TrimSpace(text))
	if err != nil {
		return "(hidden)"
	}
	switch rest := at.Opaque + strings.TrimPrefix(at.Path, "/") + at.RawQuery + at.Fragment; {
	case strings.Contains(rest, "@"): // what was read as the host may be the start of the credentials
		return "(hidden)"
	case rest != "" || at.User != nil:
		return at.Scheme + "://" + at.Host + "/(hidden)"
	}
	return at.Scheme + "://" + at.Host
}
