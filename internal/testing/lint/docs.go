package lint

import (
	"bufio"
	"bytes"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

const dependenciesPage = "docs/internals/dependencies.md"

// checkDependencies requires one row in the dependencies page for each direct dependency, and no other
// rows.
func checkDependencies(t *Tree, report func(at, text string)) {
	mod, err := fs.ReadFile(t.fsys, "go.mod")
	if err != nil {
		report("go.mod", err.Error())
		return
	}
	page, err := fs.ReadFile(t.fsys, dependenciesPage)
	if err != nil {
		report(dependenciesPage, err.Error())
		return
	}
	direct := directDependencies(mod)
	listed := map[string]bool{}
	for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllSubmatch(page, -1) {
		listed[string(m[1])] = true
		if !slices.Contains(direct, string(m[1])) {
			report(dependenciesPage, string(m[1])+" is listed but is not a direct dependency")
		}
	}
	for _, d := range direct {
		if !listed[d] {
			report(dependenciesPage, "add a row that begins with \"| `"+d+"` |\" and gives the reason for the dependency")
		}
	}
}

// directDependencies returns the modules that go.mod requires without an "indirect" comment.
func directDependencies(mod []byte) []string {
	var out []string
	inside := false
	for line := range strings.Lines(string(mod)) {
		fields := strings.Fields(line)
		switch {
		case len(fields) == 0:
		case fields[0] == "require" && len(fields) > 1 && fields[1] == "(":
			inside = true
		case fields[0] == ")":
			inside = false
		case fields[0] == "require" && len(fields) >= 3 && !strings.Contains(line, "// indirect"):
			out = append(out, fields[1])
		case inside && !strings.HasPrefix(fields[0], "//") && !strings.Contains(line, "// indirect"):
			out = append(out, fields[0])
		}
	}
	return out
}

const compatibilityPage = "docs/reference/compatibility.md"

var namedTest = regexp.MustCompile("`(Test[A-Z]\\w*)`")

// checkNamedTests requires that every test named on the compatibility page exists.
func checkNamedTests(t *Tree, report func(at, text string)) {
	page, err := fs.ReadFile(t.fsys, compatibilityPage)
	if err != nil {
		return // the sample trees of the tests have no such page
	}
	for _, m := range namedTest.FindAllSubmatch(page, -1) {
		begins := []byte("\nfunc " + string(m[1]) + "(")
		if !slices.ContainsFunc(t.files, func(f *file) bool { return f.test && bytes.Contains(f.src, begins) }) {
			report(compatibilityPage, "there is no test "+string(m[1]))
		}
	}
}

var (
	link  = regexp.MustCompile(`\]\(([^()\s]+(?:\([^()\s]*\))?)\)`)
	ticks = regexp.MustCompile("`[^`]*`")
)

// checkLinks requires that every relative link in a page points to an existing file and heading.
func checkLinks(t *Tree, report func(at, text string)) {
	for _, page := range t.docs {
		src, err := fs.ReadFile(t.fsys, page)
		if err != nil {
			report(page, err.Error())
			continue
		}
		number, code := 0, false
		scanner := bufio.NewScanner(bytes.NewReader(src))
		for scanner.Scan() {
			number++
			text := scanner.Text()
			if strings.HasPrefix(strings.TrimSpace(text), "```") {
				code = !code
			}
			if code {
				continue
			}
			for _, m := range link.FindAllStringSubmatch(ticks.ReplaceAllString(text, "``"), -1) {
				if why := t.follow(page, m[1]); why != "" {
					report(fmt.Sprintf("%s:%d", page, number), fmt.Sprintf("broken link %s: %s", m[1], why))
				}
			}
		}
	}
}

var (
	citedPage = regexp.MustCompile(`\bdocs/[\w/-]+\.md\b`)
	citedCode = regexp.MustCompile("`([\\w-]+/[\\w/-]+\\.go|(?:[\\w-]+/)?internal/[a-z0-9/]+)`")
)

// checkCitedPaths requires that the pages named in the code exist, and so do the Go files and
// internal packages named in a page. The latter are relative to the root or to the page.
func checkCitedPaths(t *Tree, report func(at, text string)) {
	exists := func(name string) bool {
		_, err := fs.Stat(t.fsys, path.Clean(name))
		return err == nil
	}
	for _, page := range t.docs {
		src, _ := fs.ReadFile(t.fsys, page) // checkLinks reports an unreadable page
		for _, m := range citedCode.FindAllStringSubmatch(string(src), -1) {
			if !exists(m[1]) && !exists(path.Join(path.Dir(page), m[1])) {
				report(page, "there is no "+m[1])
			}
		}
	}
	for _, f := range t.files {
		for _, page := range citedPage.FindAll(f.src, -1) {
			if !f.test && !exists(string(page)) {
				report(f.path, "there is no page "+string(page))
			}
		}
	}
}

// follow returns why a link of a page is broken, or "" if it is valid.
func (t *Tree) follow(page, target string) string {
	u, err := url.Parse(target)
	if err != nil {
		return err.Error()
	}
	if u.Scheme != "" || u.Host != "" {
		return ""
	}
	to := page
	if u.Path != "" {
		to = path.Join(path.Dir(page), u.Path)
	}
	if _, err := fs.Stat(t.fsys, to); err != nil {
		return "there is no " + to
	}
	if u.Fragment == "" || path.Ext(to) != ".md" {
		return ""
	}
	src, err := fs.ReadFile(t.fsys, to)
	if err != nil {
		return err.Error()
	}
	if !slices.Contains(anchors(src), u.Fragment) {
		return to + " has no such heading"
	}
	return ""
}

// anchors returns the URL fragments of a page's headings.
func anchors(src []byte) []string {
	var out []string
	for line := range strings.Lines(string(src)) {
		title := strings.TrimLeft(line, "#")
		if title == line || !strings.HasPrefix(title, " ") {
			continue
		}
		name := strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
				return unicode.ToLower(r)
			}
			return -1
		}, strings.TrimSpace(title))
		out = append(out, name)
	}
	return out
}
