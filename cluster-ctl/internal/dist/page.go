package dist

import (
	"bytes"
	"cmp"
	_ "embed" // for the page
	"html/template"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

const indexFile = "index.html"

var (
	//go:embed page/index.html
	pageTemplate string
	//go:embed page/site.css
	pageStyle []byte
	//go:embed page/site.js
	pageScript []byte
)

// section is the part of the index page about one product.
type section struct {
	manifest
	Release  Release // the one that is offered
	Systems  []system
	Others   []download // files for no particular platform
	Versions []Release  // newest first
}

type system struct {
	Label     string
	Downloads []download
}

type download struct {
	manifestItem
	Label string
}

var systemLabels = map[string]string{"aix": "AIX", "android": "Android", "darwin": "macOS", "dragonfly": "DragonFly BSD", "freebsd": "FreeBSD",
	"ios": "iOS", "linux": "Linux", "netbsd": "NetBSD", "openbsd": "OpenBSD", "solaris": "Solaris", "windows": "Windows"}

// processorLabels is keyed by ARCH, or by OS-ARCH where a system has its own name for a processor.
var processorLabels = map[string]string{"darwin-amd64": "Intel", "darwin-arm64": "Apple silicon",
	"386": "x86, 32-bit", "amd64": "x86-64", "arm": "ARM, 32-bit", "arm64": "ARM64", "riscv64": "RISC-V"}

func newSection(offered entry, releases []entry) section {
	s := section{manifest: *offered.manifest, Release: offered.Release}
	for _, file := range s.Files {
		if file.OS == "" {
			s.Others = append(s.Others, download{file, file.Name})
			continue
		}
		label := cmp.Or(systemLabels[file.OS], file.OS)
		if len(s.Systems) == 0 || s.Systems[len(s.Systems)-1].Label != label { // the files are sorted by name
			s.Systems = append(s.Systems, system{Label: label})
		}
		last := &s.Systems[len(s.Systems)-1]
		last.Downloads = append(last.Downloads, download{file, cmp.Or(processorLabels[file.OS+"-"+file.Arch], processorLabels[file.Arch], file.Arch)})
	}
	slices.SortFunc(s.Systems, func(a, b system) int { return strings.Compare(strings.ToLower(a.Label), strings.ToLower(b.Label)) })
	for _, e := range slices.Backward(releases) {
		s.Versions = append(s.Versions, e.Release)
	}
	return s
}

// renderPage returns the index page and the files that it loads.
func renderPage(c catalog, sections []section) ([]node, error) {
	page, err := template.New(indexFile).Funcs(template.FuncMap{
		"bytes": humanize.IBytes, "markdown": renderMarkdown, "date": longDate,
		"channel": func(version string) string { return []string{"nightly", "prerelease", ""}[stability(version)] },
	}).Parse(pageTemplate)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = page.Execute(&out, struct {
		Title, Name string
		Sections    []section
	}{cmp.Or(c.Title, "Downloads"), string(c.Name), sections})
	return []node{memoryFile(indexFile, out.Bytes()), memoryFile("site.css", pageStyle), memoryFile("site.js", pageScript)}, err
}

func longDate(date string) (string, error) {
	day, err := time.Parse(time.DateOnly, date)
	return day.Format("2 January 2006"), err
}
