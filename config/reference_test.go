package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

// TestPage checks docs/reference/settings.md against the table of settings.
func TestPage(t *testing.T) {
	var rows [][]string
	for _, line := range (Effective{Config: New()}).Lines() {
		value := fmt.Sprint(line.Value)
		switch v := line.Value.(type) {
		case []string:
			value = strings.Join(v, ",")
		case map[string]string:
			value = "" // no default has an entry
		}
		if value == "" {
			value = "-"
		} else {
			value = "`" + value + "`"
		}
		rows = append(rows, []string{"`" + line.Key + "`", "`" + Variable(line.Key) + "`", value, line.Help})
	}
	refdoc.Table(t, "../docs/reference/settings.md", []string{"setting", "variable", "default", "description"}, rows)
}
