package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// settingsFile is the parser state for service.json.
type settingsFile struct {
	path     string
	text     string
	values   map[string]fileValue // by dotted key
	problems []error
}

// fileValue is a JSON value and its offset in the file.
type fileValue struct {
	raw    json.RawMessage
	offset int
}

// readFile applies service.json. A missing file is not an error.
func (e *Effective) readFile(path string) []error {
	text, err := textfile.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = checkJSON(text)
	}
	if err != nil {
		return []error{fmt.Errorf("%s: %w", path, err)}
	}
	f := settingsFile{path: path, text: text, values: map[string]fileValue{}}
	f.flatten("", fileValue{raw: json.RawMessage(text)})
	for _, s := range settings {
		value, ok := f.values[s.key]
		if !ok {
			continue
		}
		if err := e.keepWarning(f.at(value)+": "+s.key, decode(value.raw, s.field(&e.Config))); err != nil {
			f.problems = append(f.problems, err)
			continue
		}
		e.sources[s.key] = "file " + path
	}
	return f.problems
}

// checkJSON locates a syntax error or a duplicate key. It quotes no value: the file may hold passwords.
func checkJSON(text string) error {
	if invalid, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), new(json.RawMessage))); ok {
		offset := textfile.InvalidJSONAt(text, invalid)
		before, rest := strings.TrimSpace(text[:offset]), text[offset:]
		_, cause, _ := strings.Cut(invalid.Error(), "' ") // drop the offending character, which may be part of a password
		switch err := json.NewDecoder(strings.NewReader(text)).Decode(new(json.RawMessage)); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			cause = "the file is empty or truncated"
		case strings.HasPrefix(invalid.Error(), "invalid escape sequence"):
			cause = `write a backslash in a string as \\`
		case strings.HasSuffix(before, ",") && strings.IndexAny(rest, "}]") == 0:
			offset, cause = strings.LastIndexByte(text[:offset], ','), "JSON allows no comma before "+rest[:1]
		case strings.IndexAny(rest, "/#") == 0:
			cause = "JSON allows no comments"
		case strings.IndexAny(rest, "'“”") == 0:
			cause = `JSON strings are in straight double quotes (")`
		default:
			cause = "invalid JSON: unexpected character " + cause
		}
		line, column := textfile.Position(text, offset)
		return fmt.Errorf("line %d, column %d: %s; correct the file or restore it from a backup", line, column, cause)
	}
	if key, offset, duplicate := syntax.DuplicateKey([]byte(text)); duplicate {
		line, column := textfile.Position(text, offset)
		return fmt.Errorf("line %d, column %d: the key %q occurs twice in one object; merge the two", line, column, syntax.Redact(key))
	}
	return nil
}

// at returns the file name and line of a value, for messages.
func (f *settingsFile) at(value fileValue) string {
	line, _ := textfile.Position(f.text, value.offset)
	return fmt.Sprintf("%s: line %d", f.path, line)
}

func (f *settingsFile) problem(value fileValue, format string, args ...any) {
	f.problems = append(f.problems, fmt.Errorf("%s: %s", f.at(value), fmt.Sprintf(format, args...)))
}

// flatten collects the values of nested objects by dotted key. It records a problem for each key
// that is neither a setting nor a section.
func (f *settingsFile) flatten(prefix string, object fileValue) {
	decoder := json.NewDecoder(strings.NewReader(string(object.raw)))
	if first, err := decoder.Token(); err != nil || first != json.Delim('{') {
		if prefix == "" {
			f.problem(object, "expected a JSON object")
		} else if first != nil { // null is an empty section
			f.problem(object, "%s: expected a JSON object", strings.TrimSuffix(prefix, "."))
		}
		return
	}
	for decoder.More() {
		var value fileValue
		name, err := decoder.Token()
		if err = errors.Join(err, decoder.Decode(&value.raw)); err != nil {
			f.problem(object, "%v", err)
			return
		}
		value.offset = object.offset + int(decoder.InputOffset()) - len(value.raw)
		key := prefix + fmt.Sprint(name)
		switch _, duplicate := f.values[key]; {
		case duplicate:
			f.problem(value, "the key %q occurs twice, nested and with dots; remove one", key)
		case isSetting(key):
			f.values[key] = value
		case isSection(key):
			f.flatten(key+".", value)
		case removedSettings[key] != "":
			f.problem(value, "%q is no longer a setting: %s; then remove it", key, removedSettings[key])
		default:
			f.problem(value, "unknown key %q; 'cluster-service config show' lists the known ones", syntax.Redact(key))
		}
	}
}
