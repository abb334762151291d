package naming

import "slices"

// HasKey reports whether a namespace has the key of a canonical name.
func (d *Directory) HasKey(name string) (bool, error) {
	entries, err := d.entries(name, true)
	return slices.ContainsFunc(entries, func(e entry) bool { return !e.Value.Removed }), err
}
