package config

import "reflect"

// Changes returns the keys of the settings that differ between a and b.
func Changes(a, b Config) []string {
	var keys []string
	for _, s := range settings {
		if !reflect.DeepEqual(s.field(&a), s.field(&b)) {
			keys = append(keys, s.key)
		}
	}
	return keys
}
