package ignorerules

import (
	"regexp"
	"strings"
)

// respell returns a line in a spelling that the library reads as Git reads the line. The two differ in trailing
// backslashes, escaped slashes, and slashes and reversed ranges in brackets. It fails if Git finds the line malformed.
func respell(line string) (_ string, ok bool) {
	if strings.HasPrefix(line, "#") {
		return "", true
	}
	line, negated := strings.CutPrefix(line, "!")
	var out []byte
	end, slashInClass := 0, false // end excludes trailing spaces
	for i := 0; i < len(line); i++ {
		c := line[i]
		switch c {
		case '\\':
			if i++; i == len(line) {
				return "", false
			}
			if line[i] == '/' && (i == 1 || strings.Trim(line[i+1:], " ") == "") { // no path begins or ends with a slash
				return "", false
			}
			out = appendLiteral(out, line[i])
		case '[':
			class, length := respellClass(line[i:])
			if length == 0 {
				return "", false
			}
			slashInClass = slashInClass || strings.Contains(line[i:i+length], "/")
			out, i = append(out, class...), i+length-1
		default:
			out = append(out, c)
		}
		if c != ' ' {
			end = len(out)
		}
	}
	text := string(out[:end])
	if slashInClass && !strings.HasPrefix(text, "/") { // any slash anchors a rule
		text = "/" + text
	}
	if negated {
		text = "!" + text
	}
	return text, true
}

func appendLiteral(out []byte, c byte) []byte {
	switch c {
	case '/':
		return append(out, c)
	case '\\':
		return append(out, `[\\]`...)
	}
	return append(out, '\\', c)
}

var namedClass = regexp.MustCompile(`^\[:[^\]]*:\]`)

// respellClass returns the bracket expression at the start of text with each character escaped, and its length in
// text, which is 0 if it does not end. No class matches a slash, and the result has none.
func respellClass(text string) (out []byte, length int) {
	i := 1
	if strings.HasPrefix(text, "[!") || strings.HasPrefix(text, "[^") {
		i++
	}
	out = []byte(text[:i])
	var low byte // of a range that may follow; 0 if none can
	for first := i; i < len(text); i++ {
		if text[i] == ']' && i > first {
			return append(out, ']'), i + 1
		}
		if named := namedClass.FindString(text[i:]); named != "" {
			out, i, low = append(out, named...), i+len(named)-1, 0
			continue
		}
		isRange := text[i] == '-' && low != 0 && i+1 < len(text) && text[i+1] != ']'
		if isRange {
			i++
		}
		if text[i] == '\\' && i+1 < len(text) {
			i++
		}
		if isRange {
			out, low = append(out, '\\', unlessSlash(low, '/'+1), '-', '\\', unlessSlash(text[i], '/'-1)), 0
		} else {
			out, low = append(out, '\\', unlessSlash(text[i], 0)), text[i]
		}
	}
	return nil, 0
}

func unlessSlash(c, instead byte) byte {
	if c == '/' {
		return instead
	}
	return c
}
