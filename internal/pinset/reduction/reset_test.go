package reduction

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestEveryOptionThatIsResetIsNamed(t *testing.T) {
	defaults := api.PinOptions{Mode: api.ModeRecursive}
	for _, option := range api.Options {
		for _, p := range option.Params {
			if p.Example == "" {
				continue
			}
			old, err := api.ReadPinOptions(url.Values{p.Name: {p.Example}}, time.Unix(0, 0))
			if err != nil {
				t.Fatal(err)
			}
			got := ResetWarning(api.Cid{}, defaults, old, defaults)
			if option.Update == api.OfRequest || option.Key == "shard_size" {
				if got != "" {
					t.Errorf("%s is not a stored choice: %s", p.Name, got)
				}
			} else if !strings.Contains(got, fmt.Sprintf("%s=%q", p.Name, old.Query().Get(p.Name))) || strings.Contains(got, "-- ") {
				t.Errorf("%s: %q", p.Name, got)
			}
			if got := ResetWarning(api.Cid{}, defaults, old, old); got != "" {
				t.Errorf("%s is kept: %s", p.Name, got)
			}
		}
	}
}

func TestResetWarningIsShortText(t *testing.T) {
	old := api.PinOptions{Name: strings.Repeat("\n", api.MaxNameBytes), Priority: api.PriorityHigh, Metadata: map[string]string{"holdfast.filename": "f"}}
	for i := range api.MaxMetadataKeys {
		old.Metadata[fmt.Sprint("k\x1b", i)] = "\r"
	}
	got := ResetWarning(api.Cid{}, api.PinOptions{}, old, api.PinOptions{})
	if len(got) > 1000 || strings.ContainsAny(got, "\r\n\x1b") || !strings.Contains(got, `priority="high"`) || strings.Contains(got, "filename") {
		t.Errorf("%d bytes: %q", len(got), got)
	}
}
