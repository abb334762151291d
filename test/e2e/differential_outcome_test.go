//go:build e2e

package e2e

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// outcome has the exit code and the JSON of a command and of the state after it, as values by path.
type outcome map[string]string

var (
	// generated matches what two clusters choose differently: times, peer IDs, IPNS names and identifiers.
	generated = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-][\d:]+)|12D3KooW\w+|k51\w+|\b[0-9a-f]{16}\b|/ip4/[\w./-]+|\d{8}T\d{6}[\w.-]*`)
	// uncompared are the fields with prose, which may change in any release, and those that depend on timing.
	uncompared = []string{"warning", "warnings", "message", "error", "note", "index", "revision", "sequence", "complete", "byte_hours", "gb_months", "ipfs_peer_addresses"}
)

// add records a stream of JSON values. Other text counts as one string.
func (o outcome) add(path string, stream []byte) {
	var values []json.RawMessage
	for decoder := json.NewDecoder(bytes.NewReader(stream)); decoder.More(); {
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			o[path] = strconv.Quote(generated.ReplaceAllString(string(stream), "*"))
			return
		}
		values = append(values, value)
	}
	o.addList(path, values)
}

func (o outcome) addList(path string, values []json.RawMessage) {
	o[path+".length"] = strconv.Itoa(len(values))
	for i, value := range values {
		o.addValue(fmt.Sprintf("%s[%d]", path, i), value)
	}
}

func (o outcome) addValue(path string, value json.RawMessage) {
	var list []json.RawMessage
	var object map[string]json.RawMessage
	switch {
	case value[0] == '[' && json.Unmarshal(value, &list) == nil:
		o.addList(path, list)
	case value[0] == '{' && json.Unmarshal(value, &object) == nil:
		for key, field := range object {
			if !slices.Contains(uncompared, key) {
				o.addValue(path+"."+generated.ReplaceAllString(key, "*"), field)
			}
		}
	case string(value) == "null": // like an absent field
	case string(value) == `"0001-01-01T00:00:00Z"`:
		o[path] = "never"
	default:
		o[path] = generated.ReplaceAllString(string(value), "*")
	}
}

// differences lists the values that later lacks or changes, as "PATH: OLD -> NEW". A release may add fields.
func (o outcome) differences(later outcome) []string {
	if o["exit"] != later["exit"] {
		return []string{fmt.Sprintf("exit: %s -> %s", o["exit"], later["exit"])}
	}
	var differences, resized []string
	for _, path := range slices.Sorted(maps.Keys(o)) {
		// The elements of a list whose length differs are not compared. ".length" sorts before "[".
		if o[path] == later[path] || slices.ContainsFunc(resized, func(list string) bool { return strings.HasPrefix(path, list+"[") }) {
			continue
		}
		if list, ok := strings.CutSuffix(path, ".length"); ok {
			resized = append(resized, list)
		}
		differences = append(differences, fmt.Sprintf("%s: %s -> %s", path, o[path], cmp.Or(later[path], "absent")))
	}
	return differences
}

const correctionsFile = "testdata/differential/corrected.json"

// correction is a wrong result of some releases that this tree corrects.
type correction struct {
	Releases   []string
	Reason     string
	After      *regexp.Regexp // matches an earlier line of the script, if it is set
	Command    *regexp.Regexp
	Difference *regexp.Regexp
	Direction  string // "up" or "down", if the difference is a number that may change only that way
}

var changedNumber = regexp.MustCompile(`: (\d+) -> (\d+|absent)$`)

// directionOf returns "" unless a difference is that of a number.
func directionOf(difference string) string {
	values := changedNumber.FindStringSubmatch(difference)
	if values == nil {
		return ""
	}
	before, _ := strconv.ParseUint(values[1], 10, 64)
	if after, _ := strconv.ParseUint(values[2], 10, 64); after > before { // an absent number is 0
		return "up"
	}
	return "down"
}

type corrections []correction

func readCorrections(t *testing.T) (all corrections) {
	data, err := os.ReadFile(correctionsFile)
	if err != nil {
		t.Fatal(err)
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&all); err != nil {
		t.Fatalf("%s: %v", correctionsFile, err)
	}
	for i, c := range all {
		if len(c.Releases) == 0 || c.Reason == "" || c.Command == nil || c.Difference == nil {
			t.Fatalf("%s: entry %d needs releases, a reason, a command and a difference", correctionsFile, i)
		}
	}
	return all
}

func (all corrections) of(release string) corrections {
	return slices.DeleteFunc(slices.Clone(all), func(c correction) bool { return !slices.Contains(c.Releases, release) })
}

// without returns the differences after the last of these lines that no correction explains.
func (all corrections) without(lines, differences []string) []string {
	earlier, command := lines[:len(lines)-1], lines[len(lines)-1]
	return slices.DeleteFunc(slices.Clone(differences), func(difference string) bool {
		return slices.ContainsFunc(all, func(c correction) bool {
			return c.Command.MatchString(command) && c.Difference.MatchString(difference) &&
				(c.Direction == "" || c.Direction == directionOf(difference)) &&
				(c.After == nil || slices.ContainsFunc(earlier, c.After.MatchString))
		})
	})
}

func TestOutcomeDifferences(t *testing.T) {
	const released = `{"cid":"a","timestamp":"2026-01-02T03:04:05Z","origins":["x","y"],"warning":"old"}`
	for later, want := range map[string]string{
		`{"cid":"a","timestamp":"2027-01-02T03:04:05.6Z","origins":["x","y"],"added":1}`: "",
		`{"cid":"b","timestamp":"0001-01-01T00:00:00Z","origins":["x","y"]}`:             `output[0].cid: "a" -> "b"; output[0].timestamp: "*" -> never`,
		`{"timestamp":"2026-01-02T03:04:05Z","origins":["y"]}`:                           `output[0].cid: "a" -> absent; output[0].origins.length: 2 -> 1`,
		released + released: "output.length: 1 -> 2",
		"not JSON":          "output.length: 1 -> absent",
	} {
		before, after := outcome{}, outcome{}
		before.add("output", []byte(released))
		after.add("output", []byte(later))
		if got := strings.Join(before.differences(after), "; "); got != want {
			t.Errorf("%s: got %q, want %q", later, got, want)
		}
	}
}

func TestCorrectionsHaveADirection(t *testing.T) {
	lines := []string{"admin namespace update --trash 168h acme", "ctl pin add --expire-in 24h $C1"}
	const bytes = "namespace[0].trash.bytes: "
	all := []string{bytes + "9 -> 10", bytes + "10 -> 9", bytes + "10 -> absent", bytes + `10 -> "9"`}
	for release, want := range map[string][]string{shardsRelease: all[1:], configRelease: {all[0], all[3]}} {
		if got := readCorrections(t).of(release).without(lines, all); !slices.Equal(got, want) {
			t.Errorf("%s: %q are not explained, want %q", release, got, want)
		}
	}
}
