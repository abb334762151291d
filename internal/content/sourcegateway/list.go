package sourcegateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

const (
	// Timeout is how long a gateway may send no byte. Many gateways search for 30 seconds before they give up.
	Timeout = 35 * time.Second
	// maxGateways keeps a search of stalling gateways, which starts one every two seconds, within one attempt of a fetch.
	maxGateways = 8
)

// List is the value of ipfs.source_gateways. Its text and JSON show only schemes and hosts.
type List []string

func (l List) redacted() []string {
	shown := make([]string, len(l))
	for i, text := range l {
		shown[i] = "(hidden)"
		if _, err := Parse(text); err == nil {
			shown[i] = syntax.RedactURL(text)
		}
	}
	return shown
}

// String implements fmt.Stringer.
func (l List) String() string { return strings.Join(l.redacted(), ",") }

// MarshalJSON implements json.Marshaler.
func (l List) MarshalJSON() ([]byte, error) { return json.Marshal(l.redacted()) }

// Validate returns the first problem. It names an entry by its position, because any part may be a secret.
func (l List) Validate() error {
	if len(l) > maxGateways {
		return fmt.Errorf("%d gateways are listed; keep at most %d", len(l), maxGateways)
	}
	var earlier []string
	for i, text := range l {
		at, err := Parse(text)
		if err != nil {
			return fmt.Errorf("entry %d: %w", i+1, err)
		}
		if first := slices.Index(earlier, at.String()); first >= 0 {
			return fmt.Errorf("entry %d repeats entry %d; remove one", i+1, first+1)
		}
		earlier = append(earlier, at.String())
	}
	return nil
}

// Parse returns the URL of a gateway with a path that ends in /ipfs/. It keeps the user, the password and the
// query. Its errors quote nothing.
func Parse(text string) (*url.URL, error) {
	text = strings.TrimSpace(text)
	at, err := url.Parse(text)
	switch {
	case strings.ContainsFunc(text, unicode.IsSpace):
		return nil, errors.New("the URL contains white space; separate gateways with commas")
	case err != nil || at.Hostname() == "" || at.Scheme != "http" && at.Scheme != "https":
		return nil, errors.New("not a URL such as https://gateway.example; percent-encode special characters in a password")
	case strings.Contains(text, "#") || strings.Contains(at.Path+at.RawQuery, "@"):
		return nil, errors.New("the URL has a # or a misplaced @; percent-encode special characters in a password")
	}
	if port, err := strconv.ParseUint(at.Port(), 10, 16); at.Port() != "" && (err != nil || port == 0) {
		return nil, errors.New("the port must be 1 to 65535")
	}
	prefix := strings.TrimSuffix(strings.TrimRight(at.Path, "/"), "/ipfs") + "/"
	switch {
	case strings.Contains(prefix, "/ipfs/") || strings.Contains(prefix, "/ipns/"):
		return nil, errors.New("the URL names content; remove /ipfs/ or /ipns/ and what follows it")
	case strings.Contains(prefix, "/api/v0/"):
		return nil, errors.New("this is the URL of an RPC API; use the one under which /ipfs/CID is served")
	}
	at.Path, at.RawPath = prefix+"ipfs/", ""
	return at, nil
}
