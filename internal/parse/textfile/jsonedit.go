package textfile

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strings"
)

// UpdateJSON returns the content of a JSON file with the value updated, from json.Marshal. What does not change
// keeps its order and spelling, and new members are laid out like those before them. The result is in UTF-8, with
// the line endings and byte order mark of the file.
func UpdateJSON(file, updated []byte) []byte {
	data, _ := io.ReadAll(NewReader(bytes.NewReader(file))) // unreadable text is replaced
	text := string(data)
	old := strings.TrimSpace(text)
	if !json.Valid(data) {
		old, text = "", "\n"
	}
	before, after, _ := strings.Cut(text, old)
	text = before + updateValue(old, string(updated), "\n", "  ") + after
	if bytes.Contains(file, []byte("\r\n")) {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	if bytes.HasPrefix(file, []byte("\ufeff")) {
		text = "\ufeff" + text
	}
	return []byte(text)
}

// member is a key and its value in the text of an object.
type member struct {
	name  string
	space string // before the key
	key   string // as written, up to the value
	value string
}

// members splits a valid JSON object. tail is the space before its closing brace.
func members(object string) (all []member, tail string) {
	decoder := json.NewDecoder(strings.NewReader(object))
	_, _ = decoder.Token() // the text is valid
	end := 1
	for decoder.More() {
		var value json.RawMessage
		token, _ := decoder.Token()
		name, _ := token.(string)
		if decoder.Decode(&value) != nil {
			break
		}
		head := object[end : int(decoder.InputOffset())-len(value)]
		quote := strings.IndexByte(head, '"')
		all = append(all, member{name, head[strings.IndexByte(head[:quote], ',')+1 : quote], head[quote:], string(value)})
		end = int(decoder.InputOffset())
	}
	return all, object[end : len(object)-1]
}

// updateValue edits old, whose line begins with margin, a line break and its indentation. step is one level of that.
func updateValue(old, updated, margin, step string) string {
	var have []member
	var tail string
	if strings.HasPrefix(old, "{") && strings.HasPrefix(updated, "{") {
		have, tail = members(old)
	}
	if len(have) == 0 {
		return newValue(old, updated, margin, step)
	}
	want, _ := members(updated)
	last := have[len(have)-1].space
	inner := "" // the object is in one line
	if at := strings.LastIndexByte(last, '\n'); at >= 0 {
		inner, last = last[at:], last[at:]
		step = strings.TrimPrefix(inner[1:], strings.TrimPrefix(margin, "\n"))
	}
	var parts []string
	for _, m := range have {
		if i := slices.IndexFunc(want, func(w member) bool { return w.name == m.name }); i >= 0 {
			parts = append(parts, m.space+m.key+updateValue(m.value, want[i].value, inner, step))
		}
	}
	for _, w := range want {
		if !slices.ContainsFunc(have, func(m member) bool { return m.name == w.name }) {
			parts = append(parts, last+w.key+" "+newValue("", w.value, inner, step))
		}
	}
	if len(parts) == 0 {
		return "{}"
	}
	return "{" + strings.Join(parts, ",") + tail + "}"
}

// newValue returns old if it means the same as updated, and otherwise updated, indented unless margin is empty.
func newValue(old, updated, margin, step string) string {
	if same, err := json.Marshal(json.RawMessage(old)); err == nil && string(same) == updated {
		return old
	}
	var out bytes.Buffer
	if margin == "" || json.Indent(&out, []byte(updated), margin[1:], step) != nil {
		return updated
	}
	return out.String()
}
