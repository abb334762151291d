package link

import (
	"strings"
	"unicode"
)

// maxNameBytes is the limit of common file systems.
const maxNameBytes = 255

// safeName returns a name that is one visible file, or "". A long name loses its beginning, and so
// keeps its extension.
func safeName(name string) string {
	name = strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) || strings.ContainsRune(`/\:*?"<>|`, r) {
			return '_'
		}
		return r
	}, name)
	return strings.Trim(strings.ToValidUTF8(name[max(0, len(name)-maxNameBytes):], ""), ". ")
}

// withExtension returns a safe name that ends in the format, if that is an archive.
func withExtension(name, format string) string {
	if format != "file" {
		name = strings.TrimSuffix(name, "."+format) + "." + format
	}
	return safeName(name)
}
