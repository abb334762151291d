package dist

import (
	"html/template"
	"regexp"
	"slices"
	"strings"

	"github.com/russross/blackfriday/v2"
)

// maxChanges limits the bytes of a changelog that the index page shows.
const maxChanges = 16 << 10

var headingPattern = regexp.MustCompile(`^(#{1,6})[ \t]`)

// changesOf returns the section of a Markdown changelog whose heading names version, or else its
// first section of the second level, or else its beginning.
func changesOf(changelog, version string) string {
	lines := strings.Split(changelog, "\n")
	levels := headingLevels(lines)
	named := regexp.MustCompile(`(^|[^\w.-])v?` + regexp.QuoteMeta(strings.TrimPrefix(version, "v")) + `($|[^\w.-])`)
	start := max(0, slices.Index(levels, 2))
	for i, line := range lines {
		if levels[i] > 0 && named.MatchString(line) {
			start = i
			break
		}
	}
	end, size := start, 0
	for ; end < len(lines) && (end == start || levels[end] == 0 || levels[end] > levels[start]); end++ {
		if size += len(lines[end]) + 1; size > maxChanges {
			return strings.Join(lines[start:end], "\n") + "\n\n…"
		}
	}
	return strings.TrimSpace(strings.Join(lines[start:end], "\n"))
}

// headingLevels returns the level of each line that is a heading, and 0 for the others.
func headingLevels(lines []string) []int {
	levels := make([]int, len(lines))
	inCode := false
	for i, line := range lines {
		if strings.HasPrefix(line, "```") {
			inCode = !inCode
		}
		if match := headingPattern.FindStringSubmatch(line); match != nil && !inCode {
			levels[i] = len(match[1])
		}
	}
	return levels
}

// markdownTags maps the Markdown elements that the page formats to their tags. Of any other element,
// including links, images and HTML, it shows only the text.
var markdownTags = map[blackfriday.NodeType]string{
	blackfriday.Paragraph: "p", blackfriday.Heading: "h4", blackfriday.List: "ul", blackfriday.Item: "li",
	blackfriday.Emph: "em", blackfriday.Strong: "strong", blackfriday.Code: "code", blackfriday.CodeBlock: "pre",
	blackfriday.HTMLBlock: "p", blackfriday.Table: "table", blackfriday.TableRow: "tr", blackfriday.TableCell: "td",
}

func renderMarkdown(text string) template.HTML {
	var out strings.Builder
	parser := blackfriday.New(blackfriday.WithExtensions(blackfriday.NoIntraEmphasis | blackfriday.FencedCode | blackfriday.Tables | blackfriday.SpaceHeadings))
	parser.Parse([]byte(text)).Walk(func(n *blackfriday.Node, entering bool) blackfriday.WalkStatus {
		tag := markdownTags[n.Type]
		if entering && tag != "" {
			out.WriteString("<" + tag + ">")
		}
		if entering {
			template.HTMLEscape(&out, n.Literal)
		}
		if n.Type == blackfriday.Hardbreak || n.Type == blackfriday.Softbreak {
			out.WriteString("\n")
		}
		if tag != "" && (!entering || !n.IsContainer()) {
			out.WriteString("</" + tag + ">")
		}
		return blackfriday.GoToNext
	})
	return template.HTML(out.String())
}
