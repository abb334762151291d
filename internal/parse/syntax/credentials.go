package syntax

import (
	"errors"
	"strings"
	"unicode"
)

// Token returns an access token without the byte order mark and the white space that a file or a
// clipboard adds. The empty text means no token. The error does not quote the text.
func Token(text string) (string, error) {
	token := Trim(text)
	switch {
	case token == "" && text != "":
		return "", errors.New("the token is blank; check the file or variable that it comes from")
	case strings.ContainsFunc(token, unicode.IsControl), strings.HasPrefix(token, "\xff\xfe"):
		return "", errors.New("the token has several lines or a control character, or is in UTF-16; give only the token, as UTF-8")
	}
	return token, nil
}

// Redact returns text in a form that an error may quote: if it can contain user:password,
// everything after the URL scheme is hidden.
func Redact(text string) string {
	scheme, rest, isURL := strings.Cut(text, "://")
	switch {
	case !strings.ContainsAny(text, ":@"):
		return text
	case !isURL || strings.ContainsAny(scheme, ":@"):
		return "(hidden)"
	case strings.ContainsAny(rest, ":@"):
		return scheme + "://(hidden)"
	}
	return text
}

// Credential is one user:password entry of a file, not yet validated, with its line number.
type Credential struct {
	Text string
	Line int
}

// Credentials splits the text of a users file, whose lines end in \n, into user:password entries.
// Lines are trimmed. Blank lines and lines that begin with # are skipped. Each other line is one entry,
// unless commas separate all entries; the result commas is then true.
func Credentials(text string) (users []Credential, commas bool) {
	var lines, items []Credential
	separated := true // every line break so far has a comma
	for i, line := range strings.Split(text, "\n") {
		if line = Trim(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if len(lines) > 0 && !strings.HasSuffix(lines[len(lines)-1].Text, ",") && line[0] != ',' {
			separated = false
		}
		lines = append(lines, Credential{line, i + 1})
		for _, item := range List(line) {
			separated = separated && strings.Contains(item, ":")
			items = append(items, Credential{item, i + 1})
		}
	}
	if separated && len(items) > 1 {
		return items, true
	}
	return lines, false
}
