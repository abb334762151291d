package catalog

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

// TestPage generates the manual's table, which test/docs compares with the names in package api.
func TestPage(t *testing.T) {
	command, setting := regexp.MustCompile(`'(cluster-[^']+)'`), regexp.MustCompile(`\b(ipfs|cluster|raft|backup|scrub)\.\w+`)
	page := regexp.MustCompile(`docs/operations/(\w+)\.md`)
	var rows [][]string
	for _, kind := range All() {
		if kind.Summary == "" || kind.Meaning == "" || kind.Remedy == "" || kind.Scanned && !kind.Leader {
			t.Errorf("incomplete: %+v", kind)
		}
		action := setting.ReplaceAllString(command.ReplaceAllString(kind.Remedy, "`$1`"), "`$0`")
		if page.MatchString(action) {
			action = page.ReplaceAllString(action, "[$1](../operations/"+kind.Guide+")")
		} else if kind.Guide != "" {
			action += " [Details](../operations/" + kind.Guide + ")."
		}
		severity := "degraded"
		if kind.Critical {
			severity = "**critical**"
		} else if kind.Notice {
			severity = "notice"
		}
		if kind.StopsWrites {
			severity += ", not ready"
		}
		rows = append(rows, []string{"`" + kind.Name + "`", kind.Meaning, action, severity, fmt.Sprintf("%.0f s", kind.EndDelay().Seconds())})
	}
	refdoc.Table(t, "../../../../docs/reference/health.md", []string{"alert", "meaning", "action", "severity", "end delay"}, rows)
}
