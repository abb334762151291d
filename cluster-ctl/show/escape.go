package show

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Untrusted text, such as names, must not control the terminal or imitate the program's own output.
// Escape sequences, carriage returns and bidirectional controls are therefore escaped.

// Name returns the name of a file, pin or peer unchanged if it is printable and does not start with
// a quote, and otherwise quoted as a Go string.
func Name(s string) string {
	if strings.HasPrefix(s, `"`) || !printable(s) {
		return strconv.Quote(s)
	}
	return s
}

// Sentence escapes the unprintable characters of a message, including newlines.
func Sentence(s string) string {
	if printable(s) {
		return s
	}
	quoted := strconv.Quote(s)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// Sentences is like Sentence for a local message, whose newlines it keeps. It indents the
// continuation lines.
func Sentences(s string) string {
	lines := strings.Split(s, "\n")
	for i, line := range lines {
		lines[i] = Sentence(line)
	}
	return strings.Join(lines, "\n  ")
}

func printable(s string) bool {
	if !utf8.ValidString(s) {
		return false
	}
	return strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) < 0
}

// JSON writes value as indented JSON, with unprintable characters escaped.
func JSON(w io.Writer, value any) error {
	var text strings.Builder
	enc := json.NewEncoder(&text)
	enc.SetIndent("", "    ")
	enc.SetEscapeHTML(false)
	if err := enc.Encode(value); err != nil {
		return fmt.Errorf("write result: %w", err)
	}
	if _, err := w.Write(EscapeJSON([]byte(text.String()))); err != nil {
		return fmt.Errorf("write result: %w", err)
	}
	return nil
}

// EscapeJSON replaces unprintable runes in JSON by equivalent \u escapes. encoding/json escapes
// only a few of them.
func EscapeJSON(data []byte) []byte {
	shown := true
	for rest := data; len(rest) > 0 && shown; {
		r, size := utf8.DecodeRune(rest)
		shown = needsNoEscape(r, size)
		rest = rest[size:]
	}
	if shown {
		return data
	}
	out := make([]byte, 0, len(data)+64)
	for rest := data; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		if needsNoEscape(r, size) {
			out = append(out, rest[:size]...)
		} else if high, low := utf16.EncodeRune(r); high != utf8.RuneError {
			out = fmt.Appendf(out, `\u%04x\u%04x`, high, low)
		} else {
			out = fmt.Appendf(out, `\u%04x`, r)
		}
		rest = rest[size:]
	}
	return out
}

// needsNoEscape reports whether a rune can stay as it is. Runes below 0x7f can: encoding/json has
// already escaped the control characters inside strings.
func needsNoEscape(r rune, size int) bool {
	return r < 0x7f || unicode.IsPrint(r) && (r != utf8.RuneError || size > 1)
}
