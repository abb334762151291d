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

// versionLevel is the level of a line of plain text that heads the changes of a version.
const versionLevel = 7

var (
	headingPattern   = regexp.MustCompile(`^ {0,3}(#{1,6})[ \t]`)
	underlinePattern = regexp.MustCompile(`^ {0,3}(=+|--+|~{4,}|\^{3,})\s*$`)
	fencePattern     = regexp.MustCompile("^ {0,3}(```+|~~~+)")
	// notTitlePattern matches the lines below which dashes are a rule, not an underline.
	notTitlePattern = regexp.MustCompile("^(\\s*$|\\s\\s|\t|\\s?([-*+>]|\\d+[.)])\\s|```|~~~)")
	// releasePattern matches a title that begins with a version, perhaps after one word or a date.
	releasePattern = regexp.MustCompile(`^[\s#*_\[]*(?:[\w-]+[\s:,@/-]+)?[\[(]?[vV]?(\d+\.\d+[\w.+~-]*)`)
	// plainReleasePattern matches "1.0.0 (2030-01-31)", "**Version 1.0.0**" and Debian's "tool (1.0.0) stable; …".
	plainReleasePattern = regexp.MustCompile(`(?i)^(?:[*_\[]*(?:version |release )?v?\d+\.\d+[\w.+~-]*[*\]:]*(?:\s*$|,?\s+[-–—(/\d])|\S+ \(\d\S+\) [\w-]+;)`)
	linkTargetPattern   = regexp.MustCompile(`\]\([^)]*\)`)
)

// changesOf returns the section of a changelog whose heading names version, or else its first section
// of the second level, or else its beginning.
func changesOf(changelog, version string) string {
	lines := strings.Split(changelog, "\n")
	levels := headingLevels(lines)
	start := headingOf(lines, levels, strings.TrimPrefix(version, "v"))
	ends := func(i int) bool {
		// Some tools give a patch release a smaller heading than the release above it.
		return levels[i] > 0 && (levels[i] <= levels[start] ||
			releasePattern.MatchString(lines[start]) && plainReleasePattern.MatchString(titleOf(lines[i])))
	}
	end, size := start, 0
	for ; end < len(lines) && (end == start || !ends(end)); end++ {
		if size += len(lines[end]) + 1; size > maxChanges {
			return strings.Join(lines[start:end], "\n") + "\n\n…"
		}
	}
	return strings.TrimSpace(strings.Join(lines[start:end], "\n"))
}

// titleOf returns a heading without its marks and link targets, which can name another version.
func titleOf(line string) string {
	return linkTargetPattern.ReplaceAllString(strings.TrimLeft(line, " \t#"), "]")
}

// headingOf returns the line at which the changes of a version begin. It prefers a heading that begins
// with the version to one such as "Upgrading from 1.0.0".
func headingOf(lines []string, levels []int, version string) int {
	named := regexp.MustCompile(`(^|[^\w.-])[vV]?` + regexp.QuoteMeta(version) + `($|[^\w.-])`)
	mention := -1
	for i, line := range lines {
		if levels[i] == 0 {
			continue
		}
		if match := releasePattern.FindStringSubmatch(line); match != nil && match[1] == version {
			return i
		}
		if mention < 0 && named.MatchString(titleOf(line)) {
			mention = i
		}
	}
	if mention >= 0 {
		return mention
	}
	return max(0, slices.IndexFunc(levels, func(level int) bool { return level == 2 || level == versionLevel }))
}

// headingLevels returns the level of each line that is a heading, and 0 for the others. A heading
// begins with # or is underlined. If none of these is about a version, plain lines with one count too.
func headingLevels(lines []string) []int {
	levels := make([]int, len(lines))
	var plain []int
	fence, marked := "", false
	for i := 0; i < len(lines); i++ {
		at, line := i, lines[i]
		switch opening, heading := fencePattern.FindStringSubmatch(line), headingPattern.FindStringSubmatch(line); {
		case fence != "":
			if strings.HasPrefix(strings.TrimSpace(line), fence) {
				fence = ""
			}
		case opening != nil:
			fence = opening[1]
		case heading != nil:
			levels[at] = len(heading[1])
		case i+1 < len(lines) && underlinePattern.MatchString(lines[i+1]) && !notTitlePattern.MatchString(line):
			i++
			levels[at] = 1 + strings.IndexByte("=-~^", strings.TrimSpace(lines[i])[0])
		case plainReleasePattern.MatchString(line):
			plain = append(plain, at)
		}
		marked = marked || levels[at] > 0 && releasePattern.MatchString(line)
	}
	if !marked {
		for _, at := range plain {
			levels[at] = versionLevel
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
