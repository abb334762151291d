package settings

import (
	"encoding/json"
	"maps"
	"strings"

	"golang.org/x/crypto/bcrypt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

const (
	userPrefix = UsersKey + "." // starts the key of one user's password
	// maxUsers bounds the time for which the leader hashes passwords.
	maxUsers         = 50
	maxPasswordBytes = 72 // bcrypt's limit
)

func isAboutUsers(key string) bool { return key == UsersKey || strings.HasPrefix(key, userPrefix) }

// parseUsers refuses a text that could be read in two ways, because the wrong one would lock a user out.
func parseUsers(text string) (map[string]string, error) {
	c, err := Values{UsersKey: text}.parse()
	if err != nil {
		return nil, invalid("%w", err)
	}
	if warnings := c.Warnings(); len(warnings) > 0 && strings.HasPrefix(warnings[0], "flag "+UsersKey) {
		return nil, invalid("%s", strings.TrimPrefix(warnings[0], "flag "))
	}
	return c.Users, nil
}

// changedUsers returns the stored text of the users after a change: a JSON object of bcrypt hashes.
func changedUsers(stored string, change api.SettingsChange) (string, error) {
	old, err := parseUsers(stored)
	if err != nil {
		return "", err
	}
	text, replace := change.Set[UsersKey]
	if !replace {
		if text, err = editUsers(maps.Clone(old), change); err != nil {
			return "", err
		}
	} else if strings.TrimSpace(text) == "" {
		return "", invalid("%s: no users found; write one user:password per line", UsersKey)
	} else if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		text += "\n#" // a single line is read as a file too, so a comma can be part of its password
	}
	users, err := parseUsers(text)
	switch {
	case err != nil:
		return "", err
	case len(users) == 0:
		return "", invalid("%s: no user would be left to log in; add another user first", UsersKey)
	case len(users) > maxUsers:
		return "", invalid("%s: %d users; use at most %d, and give others API tokens", UsersKey, len(users), maxUsers)
	}
	for name, password := range users {
		if users[name], err = hashPassword(password, old[name]); err != nil {
			return "", err
		}
	}
	encoded, err := json.Marshal(users)
	return string(encoded), err
}

// editUsers applies the keys of single users, and returns the result as JSON.
func editUsers(users map[string]string, change api.SettingsChange) (string, error) {
	for _, key := range keysIn(change) {
		name, ofUser := strings.CutPrefix(key, userPrefix)
		password, set := change.Set[key]
		switch password = strings.TrimSpace(password); {
		case !ofUser:
		case set && (password == "" || strings.Contains(password, "\n")):
			return "", invalid("a password must be one line that is not blank")
		case set && strings.HasPrefix(password, name+":"):
			return "", invalid("the password starts with the user's name and a colon; give only the password, or set %s to replace all users", UsersKey)
		case set:
			users[name] = password
		case users[name] == "":
			return "", api.Errorf(api.CodeNotFound, "the cluster has no user %.80q; see 'cluster-ctl config get %s'", syntax.Redact(name), UsersKey)
		default:
			delete(users, name)
		}
	}
	encoded, err := json.Marshal(users)
	return string(encoded), err
}

func isHash(password string) bool {
	return strings.HasPrefix(password, "$2a$") || strings.HasPrefix(password, "$2b$") || strings.HasPrefix(password, "$2y$")
}

// hashPassword keeps the old hash of an unchanged password, because a new one ends the user's sessions.
func hashPassword(password, old string) (string, error) {
	switch {
	case isHash(password): // parseUsers has checked it
		return password, nil
	case len(password) > maxPasswordBytes:
		return "", invalid("%s: a password is too long; use at most %d bytes", UsersKey, maxPasswordBytes)
	case bcrypt.CompareHashAndPassword([]byte(old), []byte(password)) == nil:
		return old, nil
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost)
	return string(hash), err
}
