package dist

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	sumsFile      = "SHA512SUMS"
	signatureFile = sumsFile + ".minisig"
)

// sumLine matches a line of sha512sum in text or binary mode.
var sumLine = regexp.MustCompile(`^([0-9A-Fa-f]{128})[ \t]+\*?(?:\./)?(.+)$`)

// formatSums returns what sha512sum prints for files.
func formatSums(files ...node) []byte {
	var out bytes.Buffer
	for _, file := range slices.SortedFunc(slices.Values(files), func(a, b node) int { return strings.Compare(a.name, b.name) }) {
		fmt.Fprintf(&out, "%s  %s\n", file.sha512, file.name)
	}
	return out.Bytes()
}

// parseSums returns the checksums in the output of sha512sum, by file name.
func parseSums(text string) (map[string]string, error) {
	sums := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		match := sumLine.FindStringSubmatch(line)
		if match == nil {
			return nil, fmt.Errorf("line %d: expected a SHA-512 checksum and a file name, as sha512sum prints them", i+1)
		}
		sum, name := strings.ToLower(match[1]), match[2]
		if earlier, ok := sums[name]; ok && earlier != sum {
			return nil, fmt.Errorf("line %d: %.100q has two different checksums", i+1, name)
		}
		sums[name] = sum
	}
	return sums, nil
}
