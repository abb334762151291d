package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// Effective is a Config with the source of each value.
type Effective struct {
	Config
	sources map[string]string // key to "file", "environment" or "flag"
}

// Load applies the file (which need not exist), then the environment, then flags (key to text), and
// validates the result. The error lists every problem.
func Load(path string, environment func(string) (string, bool), flags map[string]string) (Effective, error) {
	e := Effective{Config: New(), sources: map[string]string{}}
	problems := e.readFile(path)
	for _, s := range settings {
		value, source, err := lookup(s, environment, flags)
		if field := s.field(&e.Config); err == nil && source != "" {
			if list, ok := field.(*users); ok && strings.HasSuffix(source, fileSuffix) {
				*list, err = parseUsersFile(value)
			} else if hidden, ok := field.(*secret); ok && value == "" && strings.HasSuffix(source, fileSuffix) {
				*hidden, err = "", ambiguity("the file is empty, so no secret is set; write the secret into it, or unset the variable")
			} else {
				err = parseTrimmed(s.key, value, field)
			}
		}
		if err = e.keepWarning(source, err); err != nil {
			problems = append(problems, err)
		} else if source != "" {
			e.sources[s.key] = source
		}
	}
	for key := range flags {
		if !isSetting(key) {
			problems = append(problems, fmt.Errorf("unknown setting %q", syntax.Redact(key)))
		}
	}
	for _, tags := range []*[]string{&e.Require, &e.Avoid} {
		var selectors []string
		for _, text := range *tags {
			selectors = append(selectors, syntax.TagSelectors(text)...)
		}
		*tags = append((*tags)[:0], selectors...)
	}
	if e.PeerName == "" {
		if name, err := os.Hostname(); err == nil {
			e.PeerName = name
		}
	}
	problems = append(problems, e.Validate()...)
	return e, errors.Join(problems...)
}

// parseTrimmed is parse for a variable or flag, which may have stray spaces or a line ending. Those stay in the
// name of a directory with data, because a peer may have created it so.
func parseTrimmed(key, text string, into any) error {
	trimmed := cmp.Or(syntax.Trim(text), text) // a blank path must not turn TLS off
	if trimmed != text && (key == "ipfs.repo" || key == "backup.folder") {
		return cmp.Or[error](parse(text, into), ambiguity(fmt.Sprintf("the spaces or line ending in %q are part of the directory's name; "+
			"if that is a mistake, remove them there and from the directory", text)))
	}
	return parse(trimmed, into)
}

// ambiguity is returned together with a value that could have been meant differently. The
// value is used, so that a peer with such a setting still starts, and the user is warned.
type ambiguity string

// Error implements error.
func (a ambiguity) Error() string { return string(a) }

// keepWarning prefixes err with the source of the value and returns it. If err only says that the
// value is ambiguous, it is recorded as a warning and nil is returned.
func (e *Effective) keepWarning(source string, err error) error {
	if warning, ok := errors.AsType[ambiguity](err); ok {
		e.ambiguities = append(e.ambiguities, source+": "+string(warning))
	} else if err != nil {
		return fmt.Errorf("%s: %w", source, err)
	}
	return nil
}

// lookup finds a setting in the flags or the environment. For secrets, the variable NAME_FILE can
// name a file that holds the value.
func lookup(s setting, environment func(string) (string, bool), flags map[string]string) (value, source string, err error) {
	if value, ok := flags[s.key]; ok {
		return value, "flag " + s.key, nil
	}
	name := Variable(s.key)
	value, given := environment(name)
	path, inFile := environment(name + fileSuffix)
	switch {
	case given && inFile:
		return "", "environment " + name, fmt.Errorf("%s%s is also set; use only one of them", name, fileSuffix)
	case given:
		return value, "environment " + name, nil
	case inFile:
		source = "environment " + name + fileSuffix
		text, err := textfile.ReadFile(path)
		if errors.Is(err, os.ErrNotExist) {
			err = fmt.Errorf("%w; this variable takes a file path, and %s takes the value itself", err, name)
		}
		if _, ok := s.field(&Config{}).(*users); ok {
			return text, source, err // not trimmed, so that errors have the right line numbers
		}
		return strings.TrimSpace(text), source, err
	}
	return "", "", nil
}

// fileSuffix marks a variable that names a file containing the value.
const fileSuffix = "_FILE"

// decode parses a JSON value into a setting. A JSON string is parsed as the setting's text form.
func decode(raw json.RawMessage, into any) error {
	var text string
	if err := json.Unmarshal(raw, &text); err == nil {
		return parse(text, into)
	}
	decoder := json.NewDecoder(bytes.NewReader(raw))
	switch field := into.(type) {
	case *time.Duration:
		return errors.New(`a duration is a string such as "10m"`)
	case *int:
		into = (*syntax.JSONInteger)(field)
	case *users:
		list, err := parseUsersObject(string(raw))
		*field = list
		return err
	case *map[string]string:
		if decoder.Decode((*syntax.JSONStrings)(field)) != nil {
			return fmt.Errorf("expected %s", describeType(into))
		}
		for name, value := range *field {
			(*field)[name] = strings.TrimSpace(value)
		}
		return nil
	}
	if decoder.Decode(into) != nil {
		return fmt.Errorf("expected %s", describeType(into))
	}
	return nil
}

// describeType describes the JSON form of a setting, for errors.
func describeType(into any) string {
	switch into.(type) {
	case *bool:
		return "true or false"
	case *int, *syntax.JSONInteger:
		return "an integer"
	case *float64:
		return "a number"
	case *Bytes:
		return `a size such as "500GB"`
	case *[]string:
		return `a list of strings, such as ["a", "b"]`
	case *map[string]string:
		return `an object of strings, such as {"zone": "eu-1"}`
	}
	return `a string, such as "a"`
}

// parse parses the text form of a setting. Lists have commas or line breaks, and maps are written like tags.
func parse(text string, into any) error {
	var err error
	switch field := into.(type) {
	case *string:
		*field = text
	case *secret:
		*field = secret(strings.TrimSpace(withoutBOM(text)))
	case *bool:
		return parseScalar(text, field, strconv.ParseBool, "true or false")
	case *int:
		return parseScalar(text, field, syntax.Integer, "an integer")
	case *float64:
		return parseScalar(text, field, func(text string) (float64, error) { return strconv.ParseFloat(text, 64) }, "a number such as 0.05")
	case *time.Duration:
		return parseScalar(text, field, syntax.Duration, "a duration such as 90s, 10m or 30d")
	case *Bytes:
		return parseSize(text, field)
	case *[]string:
		*field = syntax.Lines(text)
	case *users:
		*field, err = parseUsersText(text)
	case *map[string]string:
		*field, err = syntax.Tags(text)
	default:
		err = fmt.Errorf("unsupported setting type %T", into)
	}
	return err
}

// parseScalar leaves the setting unchanged if text is invalid, so that Validate does not report
// follow-up errors.
func parseScalar[T any](text string, into *T, parse func(string) (T, error), values string) error {
	value, err := parse(strings.TrimSpace(text))
	if err != nil {
		return fmt.Errorf("%q is not %s", text, values)
	}
	*into = value
	return nil
}

func parseSize(text string, into *Bytes) error {
	size, err := syntax.Size(text)
	if ambiguous, ok := errors.AsType[*syntax.AmbiguousSizeError](err); ok {
		*into = Bytes(ambiguous.Grouped)
		return ambiguity(fmt.Sprintf("%v; it is read as %s", err, humanize.Bytes(ambiguous.Grouped)))
	}
	if err == nil {
		*into = Bytes(size)
	}
	return err
}

// Line is one effective setting.
type Line struct {
	Key    string `json:"key"`
	Value  any    `json:"value"`
	Source string `json:"source"` // "default", or "file", "environment" or "flag" followed by a name
	Help   string `json:"help"`
}

// Lines lists every setting with its value, source and description. Secrets are masked.
func (e Effective) Lines() []Line {
	var lines []Line
	for _, s := range settings {
		var value any
		switch field := s.field(&e.Config).(type) {
		case *time.Duration:
			value = field.String()
		case *Bytes:
			value = humanize.IBytes(uint64(*field))
		case *users:
			shown := map[string]string{}
			for name := range *field {
				shown[name] = "(hidden)"
			}
			value = shown
		case *secret:
			value = ""
			if *field != "" {
				value = "(hidden)"
			}
		default:
			value = s.listed(&e.Config)
		}
		lines = append(lines, Line{Key: s.key, Value: value, Source: cmp.Or(e.sources[s.key], "default"), Help: s.help})
	}
	return lines
}

// Nest turns dotted keys into the nested objects of service.json.
func Nest(values map[string]any) map[string]any {
	out := map[string]any{}
	for key, value := range values {
		object := out
		parts := strings.Split(key, ".")
		for _, part := range parts[:len(parts)-1] {
			inner, ok := object[part].(map[string]any)
			if !ok {
				inner = map[string]any{}
				object[part] = inner
			}
			object = inner
		}
		object[parts[len(parts)-1]] = value
	}
	return out
}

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

// startsAssignment reports whether "name=" after a comma in --set starts a new setting, rather than
// continuing the value of the setting current.
func startsAssignment(name, current string) bool {
	section, _, dotted := strings.Cut(name, ".")
	switch current {
	case "allocator.require", "allocator.avoid": // their values contain TAG=VALUE items, so only a dotted setting name counts as a key
		return dotted && isSetting(name)
	case "tags", "http.users", "ipfs.node_auth", "tracing.headers":
		return isSetting(name)
	}
	return isSetting(name) || dotted && isSection(section) // accept a misspelled key in a known section, so that Load reports it
}
