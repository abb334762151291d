package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseSettings(t *testing.T) {
	for _, c := range []struct {
		args    string
		hasFile bool
		want    string
	}{
		{"a=1 b=x,y=z", false, "map[a:1 b:x,y=z]"},
		{"a 1", false, "map[a:1]"},
		{"a=1 http.users.ann", true, "]http.users.ann"},
		{"a=1 a=2", false, "repeats"},
		{"a", false, "KEY=VALUE"},
		{"a=1", true, "needs a key"},
		{"http.users=ann:hunter2", false, "--file"},
		{"http.users.ann hunter2", false, "--file"},
		{"http.users.ann hunter2", true, "argument 2"},
	} {
		if got := fmt.Sprint(parseSettings(strings.Fields(c.args), c.hasFile)); !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s", c.args, got, c.want)
		}
	}
}

func FuzzParseSettings(f *testing.F) {
	f.Add("a=1 http.users.ann", true)
	f.Fuzz(func(t *testing.T, args string, hasFile bool) {
		values, _, _ := parseSettings(strings.Split(args, " "), hasFile)
		for key, value := range values {
			if settingOf(key) == usersSetting && value != "" {
				t.Errorf("%s came from the command line", key)
			}
		}
	})
}
