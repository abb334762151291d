package config

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// secretPart is in every password, to detect messages that leak one.
const secretPart = "s3cr3t"

func TestUsers(t *testing.T) {
	const p = secretPart
	for _, test := range []struct {
		name       string
		file, text string // of NAME_FILE, and of NAME
		want       map[string]string
		problem    string
	}{
		{name: "one", file: "ann:" + p + "\n", want: map[string]string{"ann": p}},
		{name: "lines", file: "ann:" + p + "1\nbob:" + p + "2\n", want: map[string]string{"ann": p + "1", "bob": p + "2"}},
		{name: "CRLF, mark, blank line, comment", file: "\ufeff# users\r\nann:" + p + "1\r\n\r\nbob:" + p + "2\r\n", want: map[string]string{"ann": p + "1", "bob": p + "2"}},
		{name: "comma", file: "ann:" + p + ",x\n", want: map[string]string{"ann": p + ",x"}},
		{name: "colon", file: "ann:" + p + ":x\n", want: map[string]string{"ann": p + ":x"}},
		{name: "hash in a password", file: "ann:#" + p + "\n", want: map[string]string{"ann": "#" + p}},
		{name: "JSON", file: "\ufeff{\n\"ann\": \"" + p + ",x:y\", \"bob\": \" " + p + " \"\n}\n", want: map[string]string{"ann": p + ",x:y", "bob": " " + p + " "}},
		{name: "users on one line of a file", file: "ann:" + p + ",bob:" + p, want: map[string]string{"ann": p, "bob": p}},
		{name: "a comma between lines", file: "ann:" + p + ",\r\nbob:" + p + ":x\r\n", want: map[string]string{"ann": p, "bob": p + ":x"}},
		{name: "commas and colons on one line", file: "ann:" + p + ":x,bob:" + p, problem: "line 1: a comma"},
		{name: "a comma and a colon in one of several lines", file: "ann:" + p + "\nbob:" + p + ",x:y", problem: "line 2: a comma"},
		{name: "CR", file: "# users\rann:" + p + "\rbob:" + p + "\r", want: map[string]string{"ann": p, "bob": p}},
		{name: "Windows-1252", file: "ann:" + p + "\nbob:\xe9" + p, problem: "line 2: the text is not UTF-8"},
		{name: "no colon", file: "ann:" + p + "\n" + p + "\n", problem: "line 2: missing colon"},
		{name: "twice", file: "ann:" + p + "\nann:" + p + "\n", problem: "line 2: duplicate user"},
		{name: "no password", file: "ann:\n", problem: "line 1: user names and passwords"},
		{name: "no name", file: ":" + p, problem: "line 1: user names and passwords"},
		{name: "space at the end", file: "ann:" + p + " \n", want: map[string]string{"ann": p}},
		{name: "spaces around lines", file: " ann:" + p + " x\t\r\n \n\tbob:$2y$05$" + salted + "\u00a0\u200b\n",
			want: map[string]string{"ann": p + " x", "bob": "$2y$05$" + salted}},
		{name: "indented comment", file: "ann:" + p + "\n  #bob:" + p + "\n", want: map[string]string{"ann": p}},
		{name: "only a space as password", file: "ann: \n", problem: "line 1: user names and passwords"},
		{name: "tab inside", file: "ann:" + p + "\tx\n", problem: "line 1: the user name or password contains a control"},
		{name: "empty", file: "\n", problem: "no user"},
		{name: "empty object", file: "{}", want: map[string]string{}},
		{name: "UTF-16", file: "\xff\xfea\x00:\x00b\x00", want: map[string]string{"a": "b"}},
		{name: "bcrypt", file: "ann:$2y$05$" + salted + "\n\nbob:$2b$12$" + salted + "\n",
			want: map[string]string{"ann": "$2y$05$" + salted, "bob": "$2b$12$" + salted}},
		{name: "truncated bcrypt", file: "bob:x\nann:$2y$10$abcdefghijklmnopqrstuv" + p, problem: "line 2: malformed bcrypt hash"},
		{name: "bcrypt that takes minutes", file: "ann:$2a$20$" + salted, problem: "line 1: malformed bcrypt hash"},
		{name: "bcrypt in JSON", file: "{\n\"ann\": \"$2a$" + p + "\"}", problem: "line 2: malformed bcrypt hash"},
		{name: "MD5", file: "ann:$apr1$abcdefgh$" + p, problem: "htpasswd -nB"},
		{name: "API token", file: "ann:hf_" + strings.Repeat("a", 16) + "_" + strings.Repeat("b", 48), problem: "API token"},
		{name: "JSON list", file: `["ann:` + p + `"]`, problem: "line 1"},
		{name: "YAML", file: "ann: " + p, problem: "line 1: space next to the colon"},
		{name: "JSON number", file: "{\n\"ann\": 7}", problem: "line 2: expected a quoted password"},
		{name: "JSON twice", file: `{"ann":"` + p + `","ann":"` + p + `"}`, problem: "duplicate user"},
		{name: "JSON cut", file: `{"ann":"` + p + `"`, problem: "is not closed"},
		{name: "JSON, bare name", file: "{\n\"ann\": \"" + p + "\",\nbob: 1}", problem: "line 3: expected a quoted user name"},
		{name: "JSON, no comma", file: "{\n\"ann\": \"" + p + "\"\n\"bob\": 1}", problem: "line 3: expected a quoted user name"},
		{name: "JSON and more", file: `{"ann":"` + p + `"} x`, problem: "after the JSON object"},
		{name: "inline", text: "ann:" + p + "1, bob:" + p + "2", want: map[string]string{"ann": p + "1", "bob": p + "2"}},
		{name: "inline, one with a colon", text: "ann:" + p + ":x", want: map[string]string{"ann": p + ":x"}},
		{name: "inline JSON", text: `{"ann":"` + p + `,x:y"}`, want: map[string]string{"ann": p + ",x:y"}},
		{name: "inline lines", text: "ann:" + p + ",x\nbob:" + p, want: map[string]string{"ann": p + ",x", "bob": p}},
		{name: "inline, a comma in a password", text: "ann:" + p + "," + p, problem: "user 2 of 2"},
		{name: "inline, colons and commas", text: "ann:" + p + ":x,bob:" + p, problem: "user 1 of 2"},
		{name: "inline, no colon", text: p, problem: "user 1 of 1"},
	} {
		variables := map[string]string{"CLUSTER_HTTP_USERS": test.text}
		if test.file != "" {
			path := filepath.Join(t.TempDir(), "users")
			if err := os.WriteFile(path, []byte(test.file), 0o600); err != nil {
				t.Fatal(err)
			}
			variables = map[string]string{"CLUSTER_HTTP_USERS_FILE": path}
		}
		e, err := Load(filepath.Join(t.TempDir(), "none"), env(variables), nil)
		switch {
		case test.problem != "":
			if err == nil || !strings.Contains(err.Error(), test.problem) || strings.Contains(err.Error(), p) {
				t.Errorf("%s: %v; want %q and no password", test.name, err, test.problem)
			}
		case err != nil:
			t.Errorf("%s: %v", test.name, err)
		case !maps.Equal(e.Users, test.want):
			t.Errorf("%s: got %v, want %v", test.name, e.Users, test.want)
		}
	}
}

func TestSecretGivenTwice(t *testing.T) {
	_, err := Load(filepath.Join(t.TempDir(), "none"), env(map[string]string{"CLUSTER_HTTP_USERS": "a:b", "CLUSTER_HTTP_USERS_FILE": "/x"}), nil)
	if err == nil || !strings.Contains(err.Error(), "CLUSTER_HTTP_USERS_FILE") {
		t.Error(err)
	}
}

func TestWarnings(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"nothing":                {func(*Config) {}, ""},
		"users, plain, loopback": {func(c *Config) { c.Users = users{"a": "b"} }, ""},
		"users, plain, open":     {func(c *Config) { c.Users, c.PinsvcListen = users{"a": "b"}, []string{"/ip4/0.0.0.0/tcp/1"} }, "pinsvc.listen: passwords cross"},
		"users, TLS, open": {func(c *Config) {
			c.Users, c.RESTListen, c.TLSCert = users{"a": "b"}, []string{"/ip4/0.0.0.0/tcp/1"}, "x"
		}, ""},
		"insecure":       {func(c *Config) { c.Insecure, c.RESTListen = true, []string{"/ip6/::/tcp/1"} }, "restapi.listen: anyone"},
		"public gateway": {func(c *Config) { c.IPFSGatewayListen = []string{"/ip4/0.0.0.0/tcp/1"} }, "ipfs.gateway_listen: anyone"},
	} {
		c := New()
		test.change(&c)
		got := c.Warnings()
		if test.want == "" && len(got) > 0 || test.want != "" && !slices.ContainsFunc(got, func(s string) bool { return strings.HasPrefix(s, test.want) }) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// salted has the form of the salt and checksum of a bcrypt hash.
const salted = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUV./012"
