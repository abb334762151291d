package syntax

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// JSONTime is a time that is decoded from JSON by the function Time. null and "" are the zero time.
type JSONTime time.Time

// UnmarshalJSON reads a string or a number.
func (t *JSONTime) UnmarshalJSON(data []byte) error {
	if (*time.Time)(t).UnmarshalJSON(data) == nil {
		return nil
	}
	text, ok := scalar(data)
	if !ok {
		return errors.New(`expected a time as a string such as "2030-01-31T12:00:00Z", not an array or an object`)
	}
	if text == "" {
		return nil
	}
	at, err := Time(text)
	*t = JSONTime(at)
	return err
}

// JSONSize is a number of bytes that is decoded from JSON by the function Size. null and "" are 0.
type JSONSize uint64

// UnmarshalJSON reads a string or a number.
func (s *JSONSize) UnmarshalJSON(data []byte) error {
	text, ok := scalar(data)
	if !ok {
		return errors.New(`expected a size as a number or a string such as "10GiB", not an array or an object`)
	}
	if text == "" {
		return nil
	}
	size, err := Size(text)
	*s = JSONSize(size)
	return err
}

// JSONStrings is an object of strings. Numbers and booleans in it are kept as they are written.
type JSONStrings map[string]string

// UnmarshalJSON refuses nested arrays and objects.
func (m *JSONStrings) UnmarshalJSON(data []byte) error {
	if json.Unmarshal(data, (*map[string]string)(m)) == nil {
		return nil
	}
	var values map[string]json.RawMessage
	if json.Unmarshal(data, &values) != nil {
		return errors.New(`metadata must be a JSON object such as {"key": "value"}`)
	}
	*m = make(JSONStrings, len(values))
	for key, value := range values {
		text, ok := scalar(value)
		if !ok {
			return fmt.Errorf("the value of %q is an array or an object; give a string", key)
		}
		(*m)[key] = text
	}
	return nil
}

// scalar returns the text of a JSON value that is neither an array nor an object; that of null is "".
func scalar(data []byte) (text string, ok bool) {
	if json.Unmarshal(data, &text) == nil {
		return text, true
	}
	return string(data), len(data) > 0 && data[0] != '{' && data[0] != '['
}

// jsonKey is a key of an object.
type jsonKey struct {
	name   []byte
	offset int
}

// DuplicateKey finds a key that occurs twice in one object of valid JSON, and the offset of
// its second occurrence. encoding/json would silently keep only one of the values. Keys of
// the outermost object are compared without case, as encoding/json matches struct fields.
func DuplicateKey(data []byte) (name string, offset int, found bool) {
	keys, starts := make([]jsonKey, 0, 32), make([]int, 0, 8)
	var last jsonKey // the last string
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			start := i
			for i++; i < len(data) && data[i] != '"'; i++ {
				if data[i] == '\\' {
					i++
				}
			}
			last = jsonKey{data[start:min(i+1, len(data))], start}
		case ':':
			keys = append(keys, jsonKey{keyName(last.name, len(starts) == 1), last.offset})
		case '{':
			starts = append(starts, len(keys))
		case '}':
			if len(starts) == 0 {
				return "", 0, false
			}
			start := starts[len(starts)-1]
			object := keys[start:]
			slices.SortFunc(object, func(a, b jsonKey) int { return bytes.Compare(a.name, b.name) })
			for k := 1; k < len(object); k++ {
				if bytes.Equal(object[k-1].name, object[k].name) {
					return string(object[k].name), max(object[k-1].offset, object[k].offset), true
				}
			}
			keys, starts = keys[:start], starts[:len(starts)-1]
		}
	}
	return "", 0, false
}

// keyName decodes a quoted key. It allocates only for escapes and capital letters.
func keyName(quoted []byte, fold bool) []byte {
	if len(quoted) < 2 {
		return nil
	}
	if !slices.ContainsFunc(quoted, func(b byte) bool { return b == '\\' || fold && 'A' <= b && b <= 'Z' }) {
		return quoted[1 : len(quoted)-1]
	}
	name, _ := scalar(quoted)
	if fold {
		name = strings.ToLower(name)
	}
	return []byte(name)
}
