package bundle

import (
	"regexp"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// urlPattern ends at a quote, and includes other escapes whole, so that JSON stays valid.
var urlPattern = regexp.MustCompile(`(?i)(?:https?|wss?)://(?:[^\s"\\]|\\[^"\s])*`)

// redactURLs reduces the URLs in text to their origins. Errors quote them with their keys.
func redactURLs(text []byte) []byte {
	return urlPattern.ReplaceAllFunc(text, func(found []byte) []byte {
		if redacted := syntax.RedactURL(string(found)); urlPattern.FindString(redacted) == redacted {
			return []byte(redacted)
		}
		return []byte("(hidden)")
	})
}

// Setting is a setting in use.
type Setting struct {
	Value  any    `json:"value"`
	Source string `json:"source"`
}

// Settings returns the settings by key. The lines have no secret settings; this also redacts every URL,
// whichever setting it is in.
func Settings(lines []config.Line) map[string]Setting {
	out := map[string]Setting{}
	for _, line := range lines {
		switch value := line.Value.(type) {
		case string:
			line.Value = syntax.RedactURL(value)
		case []string:
			list := make([]string, len(value))
			for i, item := range value {
				list[i] = syntax.RedactURL(item)
			}
			line.Value = list
		case map[string]string:
			pairs := map[string]string{}
			for key, item := range value {
				pairs[key] = syntax.RedactURL(item)
			}
			line.Value = pairs
		case bool, int, float64:
		default:
			line.Value = "(hidden)"
		}
		out[line.Key] = Setting{line.Value, line.Source}
	}
	return out
}
