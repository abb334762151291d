package release

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var licenseName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying|copyright|notice|patents)([-_][\w.-]+|\.(md|txt|mit|bsd|apache2?))?$`)

// licenses collects the licence files of Go and of every module in the platform's programs. Most
// of those licences require that binaries come with their text.
func (b *builder) licenses(ctx context.Context, p Platform) (File, error) {
	const format = `{{if .Standard}}Go{{"\t"}}{{.Root}}{{else if not .Module.Main}}{{.Module.Path}} {{.Module.Version}}{{"\t"}}{{.Module.Dir}}{{end}}`
	listing, err := b.goOnPrograms(ctx, p, "list", "-deps", "-f", format)
	if err != nil {
		return File{}, err
	}
	dirs := map[string]string{}
	for line := range strings.SplitSeq(string(listing), "\n") {
		if name, dir, found := strings.Cut(line, "\t"); found {
			dirs[name] = dir
		}
	}
	text := []byte("Holdfast's programs contain the following software. The source of each module is\navailable with \"go mod download MODULE@VERSION\".\n")
	for _, name := range slices.Sorted(maps.Keys(dirs)) {
		text = fmt.Appendf(text, "\n======== %s\n", name)
		entries, err := os.ReadDir(dirs[name])
		if err != nil {
			return File{}, err
		}
		for _, entry := range entries {
			if entry.IsDir() || !licenseName.MatchString(entry.Name()) || filepath.Ext(entry.Name()) == ".go" {
				continue
			}
			license, err := os.ReadFile(filepath.Join(dirs[name], entry.Name()))
			if err != nil {
				return File{}, err
			}
			text = fmt.Appendf(text, "\n-------- %s\n\n%s", entry.Name(), license)
		}
	}
	return b.generated("THIRD-PARTY-LICENSES", text)
}
