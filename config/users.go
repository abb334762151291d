package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// users maps user names to passwords or their bcrypt hashes. Parse errors quote neither passwords
// nor names, since a name could be part of a password that was split at the wrong place.
type users map[string]string

const jsonUsers = `{"user":"password"}`

// parseUsersFile parses a JSON object, one user:password per line (everything after the first colon
// is the password), or comma-separated users. It skips blank lines and lines that start with #. Only JSON
// can give a password with a space at an end. An error of type ambiguity is only a warning: the users
// returned with it are valid.
func parseUsersFile(text string) (users, error) {
	if isObject(text) {
		return parseUsersObject(text)
	}
	entries, commas := syntax.Credentials(text)
	found := users{}
	var warning error
	for i, entry := range entries {
		sharesLine := i > 0 && entries[i-1].Line == entry.Line || i+1 < len(entries) && entries[i+1].Line == entry.Line
		if _, rest, _ := strings.Cut(entry.Text, ","); strings.Contains(rest, ":") || sharesLine && strings.Count(entry.Text, ":") > 1 {
			return nil, fmt.Errorf("line %d: a comma followed by a colon could separate two users or be part of a password; "+
				"put each user on its own line, or write %s if the password has both", entry.Line, jsonUsers)
		}
		if err := found.addLine(entry.Text); err != nil {
			return nil, fmt.Errorf("line %d: %w", entry.Line, err)
		}
		if strings.HasSuffix(entry.Text, ",") {
			warning = ambiguity(fmt.Sprintf("line %d: the final comma is read as part of the password; "+
				"remove it, or write %s if it belongs there", entry.Line, jsonUsers))
		}
	}
	if len(found) == 0 {
		return nil, errors.New("no users found; write one user:password per line")
	}
	if commas {
		warning = ambiguity(fmt.Sprintf("commas are read as separators between %d users; "+
			"put each user on its own line without the comma, or write %s if a comma belongs to a password", len(found), jsonUsers))
	}
	return found, warning
}

// parseUsersText parses users from a variable or flag: in the file format, or comma-separated on one line.
func parseUsersText(text string) (users, error) {
	text = strings.ReplaceAll(withoutBOM(text), "\r\n", "\n")
	trimmed := strings.TrimSpace(text)
	if trimmed == "" {
		return users{}, nil
	}
	if isObject(text) || strings.Contains(trimmed, "\n") {
		return parseUsersFile(text)
	}
	parts := syntax.List(trimmed)
	found := users{}
	for i, part := range parts {
		if n := strings.Count(part, ":"); len(parts) > 1 && n != 1 || n == 0 {
			return nil, fmt.Errorf("user %d of %d: expected user:password; "+
				"if a password has a comma or colon, write %s, or use a file with one user per line (%s_FILE)",
				i+1, len(parts), jsonUsers, Variable("http.users"))
		}
		if err := found.addLine(part); err != nil {
			return nil, fmt.Errorf("user %d: %w", i+1, err)
		}
	}
	return found, nil
}

func (u users) addLine(line string) error {
	name, password, ok := strings.Cut(line, ":")
	if !ok {
		return errors.New("missing colon; write user:password")
	}
	if strings.TrimSpace(name) != name || strings.TrimSpace(password) != password {
		return fmt.Errorf("space next to the colon; if it belongs to the password, write %s", jsonUsers)
	}
	if strings.ContainsAny(name[:min(1, len(name))], `["'`) {
		return fmt.Errorf("this looks like JSON or another format; write user:password, or the object %s", jsonUsers)
	}
	return u.add(name, password)
}

var (
	bcryptPrefix = regexp.MustCompile(`^\$2[aby]\$`)
	bcryptHash   = regexp.MustCompile(`^\$2[aby]\$(0[4-9]|1[0-7])\$[./A-Za-z0-9]{53}$`)
	// otherHash matches the prefixes of the other htpasswd and crypt hashes.
	otherHash = regexp.MustCompile(`^(\$2x?\$\d\d\$|\$apr1\$|\$1\$|\$5\$|\$6\$|\$y\$|\{SHA\}|\{SSHA\})`)
	apiToken  = regexp.MustCompile(`^hf_[0-9a-f]{16}_[0-9a-f]{48}$`)
)

func (u users) add(name, password string) error {
	_, duplicate := u[name]
	switch {
	case name == "" || password == "":
		return errors.New("user names and passwords must not be empty")
	case strings.Contains(name, ":"):
		return errors.New("a user name must not contain a colon, which Basic authentication uses as the separator")
	case strings.ContainsFunc(name+password, unicode.IsControl):
		return errors.New("the user name or password contains a control character")
	case bcryptPrefix.MatchString(password) && !bcryptHash.MatchString(password):
		return errors.New("malformed bcrypt hash; expected 60 characters with a cost of 04 to 17, as 'htpasswd -nB USER' prints them")
	case otherHash.MatchString(password):
		return errors.New("the password looks like an htpasswd hash of an unsupported kind; create a bcrypt hash with 'htpasswd -nB USER'")
	case apiToken.MatchString(password):
		return errors.New("the password is an API token; remove this user, because API tokens work without an entry in http.users")
	case duplicate:
		return errors.New("duplicate user")
	}
	u[name] = password
	return nil
}

// parseUsersObject parses a JSON object of users. Unlike encoding/json, it rejects duplicate keys.
func parseUsersObject(text string) (users, error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	syntaxError := func(what string, cause error) error {
		line, _ := textfile.Position(text, textfile.JSONErrorOffset(decoder, cause))
		return fmt.Errorf("line %d: %s; the format is %s", line, what, jsonUsers)
	}
	if _, err := decoder.Token(); err != nil {
		return nil, syntaxError("not a JSON object", err)
	}
	found := users{}
	for {
		key, err := decoder.Token()
		if key == json.Delim('}') {
			break
		}
		if errors.Is(err, io.EOF) {
			return nil, syntaxError("the JSON object is not closed", err)
		}
		name, ok := key.(string)
		if err != nil || !ok {
			return nil, syntaxError("expected a quoted user name", err)
		}
		value, err := decoder.Token()
		password, ok := value.(string)
		if err != nil || !ok {
			return nil, syntaxError("expected a quoted password", err)
		}
		if err := found.add(name, password); err != nil {
			return nil, syntaxError(err.Error(), nil)
		}
	}
	if strings.TrimSpace(text[decoder.InputOffset():]) != "" {
		return nil, syntaxError("unexpected data after the JSON object", nil)
	}
	return found, nil
}

func isObject(text string) bool { return strings.HasPrefix(strings.TrimSpace(text), "{") }

// withoutBOM removes a leading byte order mark.
func withoutBOM(text string) string { return strings.TrimPrefix(text, "\ufeff") }
