package ignored

import (
	"mime/multipart"
	"net/http"
	"regexp"
	"slices"
)

// maxParts is how many unread parts of a form are named.
const maxParts = 16

// contentField matches the names under which clients send content that has no file name.
var contentField = regexp.MustCompile(`^(|data|path|(file|dir)-?\d*)(\?.*)?$`)

// Stored returns the warning for the fields of a form whose every part is stored as content.
func Stored(fields []string) string {
	return describe("form fields set no options (%s), and their values were stored as content"+bodyAdvice,
		slices.DeleteFunc(fields, contentField.MatchString))
}

// Skipped is like Stored if only the parts with a file name are stored.
func Skipped(fields []string) string {
	return describe("form fields without a file name have no effect (%s)", fields)
}

// Parts warns of the remaining parts of a form, of which a route reads only the first.
func Parts(h http.Header, form *multipart.Reader) {
	names, _ := partNames(form) // the route does not depend on them
	Warn(h, "only the first part of the form is read, so the others have no effect (%s)", names)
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
