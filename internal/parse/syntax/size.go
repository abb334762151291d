package syntax

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

// AmbiguousSizeError reports a size such as 1,500GB, whose comma is a thousands separator in
// some countries and a decimal mark in others.
type AmbiguousSizeError struct {
	Text    string
	Grouped uint64 // the size if the comma is a thousands separator
}

// Error suggests how to write each of the two possible sizes.
func (e *AmbiguousSizeError) Error() string {
	return fmt.Sprintf("%q is ambiguous; write %s or %s", e.Text, strings.Replace(e.Text, ",", "", 1), strings.Replace(e.Text, ",", ".", 1))
}

var (
	sizeForm = regexp.MustCompile(`^([0-9.,](?:[0-9.,'_ ]*[0-9.])?) *([A-Za-z]*)$`)
	// groupedDigits matches a number with thousands separators, including the Indian form 1,00,000.
	groupedDigits = regexp.MustCompile(`^[1-9]\d{0,2}(?:(?:,\d{2,3})*,\d{3}|(?:\.\d{3})+|(?: \d{3})+|(?:'\d{3})+|(?:_\d{3})+)$`)
	plainDigits   = regexp.MustCompile(`^\d*$`)
)

// Size parses a number of bytes with an optional SI or IEC unit: 4096, 500GB, 1.5 TiB, 1,5TB,
// 1,000,000. A fraction of a byte is an error, and 1,500GB is an *AmbiguousSizeError.
func Size(text string) (uint64, error) {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return n, nil
	}
	invalid := fmt.Errorf("%q is not a size such as 10GiB or 500GB", text)
	match := sizeForm.FindStringSubmatch(singleSpaced(text))
	if match == nil {
		return 0, invalid
	}
	number, unit := match[1], strings.ToLower(match[2])
	if unit == "b" || unit == "byte" || unit == "bytes" {
		unit = ""
	}
	integer, fraction, ok := splitNumber(number)
	if !ok {
		return 0, invalid
	}
	size, err := humanize.ParseBytes(integer + "." + fraction + unit)
	grouped := groupedDigits.MatchString(number)
	switch {
	case err != nil:
		return 0, invalid
	case unit != "" && grouped && fraction == "" && strings.Count(number, ",") == 1:
		return 0, &AmbiguousSizeError{Text: text, Grouped: size}
	case unit == "" && fraction != "" && (grouped || strings.Trim(fraction, "0") != ""),
		size == 0 && strings.Trim(fraction, "0") != "":
		return 0, fmt.Errorf("%q is not a whole number of bytes; give a size such as 10GiB or 500GB", text)
	}
	return size, nil
}

// splitNumber returns the digits before and after the decimal mark. A single point is always
// a decimal mark; a single comma is one unless it can be a thousands separator.
func splitNumber(number string) (integer, fraction string, ok bool) {
	integer = number
	mark := strings.LastIndexAny(number, ".,")
	if mark >= 0 && strings.Count(number, number[mark:mark+1]) == 1 && (number[mark] == '.' || !groupedDigits.MatchString(number)) {
		integer, fraction = number[:mark], number[mark+1:]
	}
	if groupedDigits.MatchString(integer) {
		integer = strings.Join(strings.FieldsFunc(integer, func(r rune) bool { return r < '0' || r > '9' }), "")
	}
	return integer, fraction, plainDigits.MatchString(integer + fraction)
}

// singleSpaced trims text and replaces each run of white space, no-break spaces included, by one space.
func singleSpaced(text string) string { return strings.Join(strings.Fields(text), " ") }
