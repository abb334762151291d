package syntax

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// EscapeCell returns text as a CSV cell that a spreadsheet does not evaluate, that cannot control a terminal, and that
// UnescapeCell restores. A formula gets a leading apostrophe. Text with control characters, or with white space that
// readers trim, becomes an apostrophe and a Go string literal.
func EscapeCell(text string) string {
	switch {
	case strings.ContainsFunc(text, controlsTerminal), strings.TrimSpace(text) != text, strings.Contains(text, " \n"), UnescapeCell(text) != text:
		return "'" + strconv.Quote(text)
	case isFormula(text):
		return "'" + text
	}
	return text
}

// UnescapeCell is the inverse of EscapeCell. Other cells, also with a leading apostrophe, stay as they are.
func UnescapeCell(cell string) string {
	rest, marked := strings.CutPrefix(cell, "'")
	if !marked {
		return cell
	}
	if text, err := strconv.Unquote(rest); err == nil && rest[0] == '"' && utf8.ValidString(text) {
		return text
	}
	if isFormula(rest) {
		return rest
	}
	return cell
}

func controlsTerminal(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r))
}

func isFormula(text string) bool {
	negativeNumber := len(text) > 1 && text[0] == '-' && strings.Trim(text[1:], "0123456789.") == ""
	return !negativeNumber && strings.IndexAny(text, "=+-@＝＋－＠") == 0
}
