package show

import (
	"io"
	"strings"

	"github.com/rivo/uniseg"
)

// cells returns the number of terminal columns that s occupies.
func cells(s string) int { return uniseg.StringWidth(s) }

// Wrap breaks the lines of text that are wider than width, and indents their continuations. It never
// splits a word, so that CIDs, tokens and URLs can be copied. With a width of 0 it returns text.
func Wrap(text string, width int) string {
	if width <= 0 {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if cells(line) <= width {
			continue
		}
		body := strings.TrimLeft(line, " ")
		indent := strings.Repeat(" ", len(line)-len(body)+2)
		if strings.HasPrefix(body, "> ") || strings.HasPrefix(body, "- ") { // a list item
			body = body[2:]
		}
		first := line[:len(line)-len(body)]
		lines[i] = first + strings.Join(breakLine(body, width-len(first), width-len(indent)), "\n"+indent)
	}
	return strings.Join(lines, "\n")
}

// writeWrapped calls write and wraps its output.
func writeWrapped(w io.Writer, width int, write func(io.Writer)) {
	if width <= 0 {
		write(w)
		return
	}
	var text strings.Builder
	write(&text)
	_, _ = io.WriteString(w, Wrap(text.String(), width)) // w keeps the error
}

// breakLine breaks text at spaces into a line of at most first columns and further lines of at most
// rest. A word that is wider gets a line of its own.
func breakLine(text string, first, rest int) []string {
	var lines []string
	line, room := "", first
	for i, word := range phrases(text, rest) {
		switch {
		case i == 0:
			line = word
		case cells(line)+1+cells(word) <= room || word == "":
			line += " " + word
		default:
			lines = append(lines, strings.TrimRight(strings.TrimSuffix(line, " |"), " "))
			line, room = strings.TrimPrefix(word, "| "), rest
		}
	}
	return append(lines, strings.TrimRight(line, " "))
}

// phrases splits text at spaces, but keeps together the fields of a line that " | " separates and the
// commands in single quotes, if they fit in width.
func phrases(text string, width int) []string {
	var out []string
	fields := strings.Split(text, " | ")
	for i, field := range fields {
		words := keepCommands(strings.Split(field, " "), width)
		if len(fields) > 1 && cells(field) <= width {
			words = []string{field}
		}
		if i > 0 {
			words[0] = "| " + words[0]
		}
		out = append(out, words...)
	}
	return out
}

// keepCommands joins the words of each 'cluster-… command' that fits in width.
func keepCommands(words []string, width int) []string {
	var out []string
	for i := 0; i < len(words); i++ {
		word := words[i]
		if strings.HasPrefix(word, "'cluster-") && strings.Count(word, "'") == 1 {
			end := i + 1
			for end < len(words)-1 && !strings.Contains(words[end], "'") {
				end++
			}
			if command := strings.Join(words[i:min(end+1, len(words))], " "); cells(command) <= width {
				word, i = command, end
			}
		}
		out = append(out, word)
	}
	return out
}

// breakCell breaks text into lines of at most width columns. Unlike breakLine, it splits long words.
func breakCell(text string, width int) []string {
	var lines []string
	for _, line := range breakWords(text, width) {
		for cells(line) > width {
			head := prefixOfWidth(line, width)
			if cut := strings.LastIndexAny(head, "/-_,."); cut >= len(head)/2 {
				head = head[:cut+1]
			}
			if head == line { // one character is wider than the cell
				break
			}
			lines, line = append(lines, head), line[len(head):]
		}
		lines = append(lines, line)
	}
	return lines
}

// breakWords breaks text at spaces and gives no meaning to any other character.
func breakWords(text string, width int) []string {
	words := strings.Split(text, " ")
	lines := words[:1:1]
	for _, word := range words[1:] {
		if last := &lines[len(lines)-1]; cells(*last)+1+cells(word) <= width {
			*last += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// prefixOfWidth returns the longest prefix of s that fits in width columns, but at least one character.
func prefixOfWidth(s string, width int) string {
	end := 0
	for characters := uniseg.NewGraphemes(s); characters.Next(); {
		if width -= characters.Width(); width < 0 && end > 0 {
			break
		}
		_, end = characters.Positions()
	}
	return s[:end]
}

// Truncate shortens s to width columns and marks the omission with "…".
func Truncate(s string, width int) string {
	if cells(s) <= width {
		return s
	}
	return prefixOfWidth(s, width-1) + "…"
}
