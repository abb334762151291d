//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

// recordedViews is the output of cluster-ctl --enc json in a release, by the rest of the command line.
type recordedViews map[string]string

func (p *testPeer) views(lines ...string) recordedViews {
	p.t.Helper()
	views := recordedViews{}
	for _, line := range lines {
		if views[line] = p.mustOwnCtl("--enc json " + line); views[line] == "" {
			p.t.Fatalf("%s prints nothing", line)
		}
	}
	return views
}

// check requires the same output from the peer, apart from added fields.
func (v recordedViews) check(t *testing.T, p *testPeer) {
	t.Helper()
	for line, before := range v {
		after := p.mustOwnCtl("--enc json " + line)
		if !slices.EqualFunc(jsonSequence(t, before), jsonSequence(t, after), keepsJSON) {
			t.Errorf("%s before the upgrade:\n%s\nafter it, on %s:\n%s", line, before, p.name, after)
		}
	}
}

func jsonSequence(t *testing.T, text string) (values []json.RawMessage) {
	t.Helper()
	for decoder := json.NewDecoder(strings.NewReader(text)); decoder.More(); {
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		values = append(values, value)
	}
	return values
}

// keepsJSON reports whether after equals before, apart from added fields.
func keepsJSON(before, after json.RawMessage) bool {
	var oldItems, items []json.RawMessage
	if json.Unmarshal(before, &oldItems) == nil && json.Unmarshal(after, &items) == nil {
		return slices.EqualFunc(oldItems, items, keepsJSON)
	}
	var oldFields, fields map[string]json.RawMessage
	if json.Unmarshal(before, &oldFields) != nil || json.Unmarshal(after, &fields) != nil {
		return bytes.Equal(before, after)
	}
	for name, value := range oldFields {
		if !keepsJSON(value, fields[name]) {
			return false
		}
	}
	return true
}
