package cliutil

import (
	"strings"
	"unicode"
)

// Line is a shell command line up to the cursor.
type Line struct {
	Words   []string // the complete words, without quotes
	Current string   // what has been typed of the word at the cursor, without quotes

	quote   rune // the quote that is open at the cursor, or 0
	escaped bool // the line ends in a backslash
}

// SplitLine splits a command line into words. It removes quotes and backslashes, and evaluates nothing.
func SplitLine(text string) Line {
	var l Line
	var word strings.Builder
	inWord := false
	for _, r := range text {
		switch {
		case l.escaped:
			if l.quote == '"' && !strings.ContainsRune("$`\"\\\n", r) {
				word.WriteByte('\\')
			}
			if l.escaped = false; r == '\n' { // a continued line
				inWord = word.Len() > 0
				continue
			}
			word.WriteRune(r)
		case r == '\\' && l.quote != '\'':
			l.escaped = true
		case l.quote != 0 && r == l.quote:
			l.quote = 0
		case l.quote == 0 && (r == '"' || r == '\''):
			l.quote = r
		case l.quote == 0 && (r == ' ' || r == '\t' || r == '\n'):
			if inWord {
				l.Words = append(l.Words, word.String())
			}
			word.Reset()
			inWord = false
			continue
		default:
			word.WriteRune(r)
		}
		inWord = true
	}
	l.Current = word.String()
	return l
}

// quoteRest returns what bash must append to the line so that the current word goes on with rest.
func (l Line) quoteRest(rest string) string {
	var out strings.Builder
	for i, r := range rest {
		plain := r > unicode.MaxASCII || unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("-_./,+%", r)
		switch {
		case i == 0 && l.escaped:
		case l.quote == '\'' && r == '\'':
			out.WriteString(`'\'`) // closes the quote and adds an apostrophe; the rune opens it again
		case l.quote == '"' && r == '!':
			out.WriteString(`"\!"`) // a backslash inside the quotes would be kept
			continue
		case l.quote == '"' && strings.ContainsRune("$`\"\\", r), l.quote == 0 && !plain:
			out.WriteByte('\\')
		}
		out.WriteRune(r)
	}
	// Bash closes an open quote, unless the completion ends in one.
	if l.quote != 0 && strings.HasSuffix(out.String(), string(l.quote)) {
		out.WriteRune(l.quote)
	}
	return out.String()
}
