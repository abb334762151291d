package ignored

import (
	"mime/multipart"
	"regexp"
	"slices"
)

// maxParts is how many unread parts of a form are named.
const maxParts = 16

// contentField matches the names under which clients send content that has no file name.
var contentField = regexp.MustCompile(`^(|data|path|(file|dir)-?\d*)(\?.*)?$`)

// Stored refuses the fields in a form of several parts, each of which would be stored as content.
func Stored(fields []string) error {
	return Refusal(Describe("form fields set no options (%s), and their values would be stored as content"+bodyAdvice,
		slices.DeleteFunc(slices.Clone(fields), contentField.MatchString)))
}

// Skipped describes the fields of a form, if only the parts with a file name are stored.
func Skipped(fields []string) string {
	return Describe("form fields without a file name have no effect (%s)", fields)
}

// Parts describes the remaining parts of a form, of which a route reads only the first.
func Parts(form *multipart.Reader) string {
	names, _ := partNames(form) // the route does not depend on them
	return Describe("only the first part of the form is read, so the others have no effect (%s)", names)
}

func partNames(form *multipart.Reader) (names []string, _ error) {
	for len(names) < maxParts {
		part, err := form.NextPart()
		if err != nil {
			return names, err
		}
		names = append(names, part.FormName())
	}
	return names, nil
}
