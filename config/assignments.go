package config

import (
	"errors"
	"strings"
)

// ParseAssignments turns the values of --set into the flags that Load takes. Each is
// KEY=VALUE, or several of these joined by commas. A comma that is not followed by the key of
// a setting belongs to the value. The error quotes nothing, because values may be passwords.
func ParseAssignments(texts []string) (map[string]string, error) {
	flags := map[string]string{}
	for _, text := range texts {
		key, value, ok := strings.Cut(text, "=")
		if !ok {
			return nil, errors.New("write each setting as KEY=VALUE, without a space")
		}
		parts := strings.Split(value, ",")
		flags[key] = parts[0]
		for _, part := range parts[1:] {
			if next, value, ok := strings.Cut(strings.TrimLeft(part, " "), "="); ok && startsAssignment(next, key) {
				key, flags[next] = next, value
			} else {
				flags[key] += "," + part
			}
		}
	}
	return flags, nil
}

// startsAssignment reports whether name is a key, rather than a part of the value of current.
func startsAssignment(name, current string) bool {
	section, _, dotted := strings.Cut(name, ".")
	switch current {
	case "allocator.require", "allocator.avoid": // their items are TAG=VALUE
		return dotted && isSetting(name)
	case "tags", "http.users", "ipfs.node_auth":
		return isSetting(name)
	}
	return isSetting(name) || dotted && isSection(section) // Load reports a misspelled key
}
