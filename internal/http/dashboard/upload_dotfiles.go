package dashboard

import (
	"slices"
	"strings"
)

// maxDotFilesNamed bounds the names in a warning.
const maxDotFilesNamed = 10

// dotFilter leaves out the dot files inside uploaded directories, which a browser sends although its dialog hides them.
// static/upload.js applies the same rule, so that their content does not leave the user's machine.
type dotFilter struct {
	included []string // names, with any spaces around them
	leftOut  []string // names; one more than are shown, if there are more
}

// leavesOut reports whether a path is or lies in such a dot file, and returns the directory that has it.
func (f *dotFilter) leavesOut(path string) (dir string, leftOut bool) {
	names := strings.Split(path, "/")
	for i, name := range names {
		if i == 0 || !strings.HasPrefix(name, ".") || slices.ContainsFunc(f.included, func(s string) bool { return strings.TrimSpace(s) == name }) {
			continue
		}
		if name = clip(name); len(f.leftOut) <= maxDotFilesNamed && !slices.Contains(f.leftOut, name) {
			f.leftOut = append(f.leftOut, name)
		}
		return strings.Join(names[:i], "/"), true
	}
	return "", false
}

func (f *dotFilter) warning() string {
	if len(f.leftOut) == 0 {
		return ""
	}
	list := strings.Join(f.leftOut[:min(len(f.leftOut), maxDotFilesNamed)], ", ")
	if len(f.leftOut) > maxDotFilesNamed {
		list += " and more"
	}
	return "Dot files were left out: " + list + ". To include one, name it in the options and upload again."
}
