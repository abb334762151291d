package syntax

import (
	"strings"
	"unicode"
)

// Trim removes the white space and invisible marks, such as a byte order mark or a zero-width space, that files
// and clipboards add around a value.
func Trim(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
}

// Lines is like List, but also splits at line breaks, and skips lines that begin with #.
func Lines(text string) []string {
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
	items := []string{}
	for _, line := range lines {
		if line = Trim(line); len(lines) == 1 || !strings.HasPrefix(line, "#") {
			items = append(items, List(line)...)
		}
	}
	return items
}
