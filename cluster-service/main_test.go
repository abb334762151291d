package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

func TestFlagsMayFollowArguments(t *testing.T) {
	for in, want := range map[string]string{
		"s join holdfast1.x --dir d --private":       "s join --dir d --private -- holdfast1.x",
		"s join --dir d holdfast1.x --private":       "s join --dir d --private -- holdfast1.x",
		"s join - --dir d":                           "s join --dir d -- -",
		"s state import pins.json --replace --yes":   "s state import --replace --yes -- pins.json",
		"s daemon --dir holdfast1.x --set a=b":       "s daemon --dir holdfast1.x --set a=b",
		"s secret show cluster_secret --secrets dir": "s secret show --secrets dir -- cluster_secret",
		"s state hsah --dir d":                       "s state -- hsah --dir d",
		"s":                                          "s",
	} {
		if got := strings.Join(cliutil.ReorderArgs(program{}.app(), strings.Fields(in)), " "); got != want {
			t.Errorf("%s: got %s, want %s", in, got, want)
		}
	}
}

// A usage error is one line, not the full help.
func TestWrongCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"init --pubic":            "flag provided but not defined: -pubic; 'cluster-service init --help' lists the flags",
		"--bogus":                 "flag provided but not defined: -bogus; 'cluster-service --help' lists the flags",
		"token create --ttl 5":    `invalid value "5" for flag -ttl: expected a duration such as 90s or 48h; 'cluster-service token create --help' lists the flags`,
		"init --private=x":        `invalid boolean value "x" for -private: expected true or false; 'cluster-service init --help' lists the flags`,
		"state hsah --dir d":      `unknown command "hsah"; try 'cluster-service state hash'; 'cluster-service state --help' lists the commands`,
		"token creat":             `unknown command "creat"; try 'cluster-service token create'; 'cluster-service token --help' lists the commands`,
		"daemn --dir d --set a=b": `unknown command "daemn"; try 'cluster-service daemon'; 'cluster-service help' lists the commands`,
		"state --dir d export":    "flag provided but not defined: -dir; 'cluster-service state --help' lists the flags",
	} {
		out, err := runWith(t, strings.Fields(line)...)
		if err == nil || err.Error() != want || out != "" {
			t.Errorf("%s: got %v, want %s; printed %q", line, err, want, out)
		}
	}
}

// A prompt without input, as in a script, points to --yes.
func TestPromptWithoutInput(t *testing.T) {
	for answer, want := range map[string]string{"": "nothing was changed: the prompt got no answer; use --yes to confirm", "\n": "nothing was changed", "y\n": ""} {
		var asked strings.Builder
		err := streams{in: strings.NewReader(answer), err: &asked}.confirm("Continue? ", false)
		if got := fmt.Sprint(err); err == nil && want != "" || err != nil && got != want || !strings.HasPrefix(asked.String(), "Continue? ") {
			t.Errorf("%q: got %v, want %q; asked %q", answer, err, want, asked.String())
		}
	}
}

// The values that 'config show' prints are valid input.
func TestConfigShowRoundTrips(t *testing.T) {
	dir := t.TempDir()
	mustRun(t, "init", "--dir", dir)
	for _, given := range []string{"tags=rack:7,zone:eu-1", "allocator.require=disk=ssd,region=eu", "cluster.announce=/dns4/a/tcp/9096,/dns4/b/tcp/9096"} {
		out := mustRun(t, "config", "show", "--dir", dir, "--set", given)
		key, value, _ := strings.Cut(given, "=")
		shown := false
		for line := range strings.Lines(out) {
			words := strings.Fields(line)
			shown = shown || len(words) > 1 && words[0] == key && words[1] == value
		}
		if !shown {
			t.Errorf("%s is not shown so:\n%s", given, out)
		}
	}
}

// Private IPFS nodes still listen for the nodes of peers on other machines.
func TestPrivateNodesCanBeReached(t *testing.T) {
	dir := t.TempDir()
	mustRun(t, "init", "--dir", dir, "--private")
	var shown []config.Line
	if err := json.Unmarshal([]byte(mustRun(t, "config", "show", "--dir", dir, "--enc", "json")), &shown); err != nil {
		t.Fatal(err)
	}
	for _, line := range shown {
		if line.Key == "ipfs.public" && line.Value != false {
			t.Error("the node takes part in the public network")
		}
		if line.Key == "ipfs.swarm" && line.Source != "default" {
			t.Errorf("the node listens on %v alone", line.Value)
		}
	}
}

func TestPrivateWithExistingSettings(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "service.json"), "{}")
	if _, err := runWith(t, "init", "--dir", dir, "--private"); err == nil || !strings.Contains(err.Error(), "--private has no effect") {
		t.Fatalf("init made a public peer despite --private: %v", err)
	}
	writeFile(t, filepath.Join(dir, "service.json"), `{"ipfs": {"public": false}}`)
	mustRun(t, "init", "--dir", dir, "--private")
}

// Addresses of --join are separated by commas, repeated, or both.
func TestJoinAddresses(t *testing.T) {
	want := []string{"/dns4/a/tcp/1", "/dns4/b/tcp/1", "/dns4/c/tcp/1"}
	app := program{}.app()
	app.Commands = []*cli.Command{{Name: "daemon", Flags: autoInitFlags(), Action: func(c *cli.Context) error {
		if got := joinAddresses(c); !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
		return nil
	}}}
	if err := app.Run([]string{"s", "daemon", "--join", want[0] + ", " + want[1] + ",", "--join", want[2]}); err != nil {
		t.Error(err)
	}
	t.Setenv("CLUSTER_JOIN", strings.Join(want, ","))
	if err := app.Run([]string{"s", "daemon"}); err != nil {
		t.Error(err)
	}
}
