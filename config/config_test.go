package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

func env(values map[string]string) func(string) (string, bool) {
	return func(name string) (string, bool) { v, ok := values[name]; return v, ok }
}

func writeConfig(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "service.json")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestDefaultsAreValid(t *testing.T) {
	if problems := New().Validate(); len(problems) > 0 {
		t.Error(problems)
	}
	e, err := Load(filepath.Join(t.TempDir(), "none.json"), env(nil), nil)
	if err != nil || e.PeerName == "" {
		t.Errorf("peer %q, %v", e.PeerName, err)
	}
}

// Flags override the environment, which overrides the file and the defaults. Lines reports the source.
func TestPrecedence(t *testing.T) {
	path := writeConfig(t, "\ufeff"+`{"peername":"file","replication":{"min":2,"max":3},"repair":{"below_max_grace":"1h"},"tags":{"zone":"a"},"ipfs":{"storage_max":"10GB"}}`)
	secret := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(secret, []byte("ann:secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	e, err := Load(path, env(map[string]string{"CLUSTER_PEERNAME": "env", "CLUSTER_REPLICATION_MAX": "4", "CLUSTER_HTTP_USERS_FILE": secret}),
		map[string]string{"replication.max": "5"})
	if err != nil {
		t.Fatal(err)
	}
	if e.PeerName != "env" || e.ReplicationMin != 2 || e.ReplicationMax != 5 || e.BelowMaxGrace != time.Hour || e.Tags["zone"] != "a" ||
		e.IPFSStorageMax != 10_000_000_000 || e.Users["ann"] != "secret" {
		t.Errorf("got %+v", e.Config)
	}
	sources := map[string]string{}
	for _, line := range e.Lines() {
		sources[line.Key] = strings.Fields(line.Source)[0]
		if users, ok := line.Value.(map[string]string); ok && line.Key == "http.users" && users["ann"] != "(hidden)" {
			t.Errorf("a password is shown: %v", users)
		}
	}
	for key, want := range map[string]string{"peername": "environment", "replication.min": "file", "replication.max": "flag", "cluster.voters": "default", "http.users": "environment"} {
		if sources[key] != want {
			t.Errorf("%s comes from %s, not from %s", key, sources[key], want)
		}
	}
}

// All problems are reported at once.
func TestProblems(t *testing.T) {
	path := writeConfig(t, `{"peernam":"x","replication":{"min":3,"max":2},"cluster":{"listen":["nowhere"],"voters":4},"repair":{"below_min_grace":7},"log":{"level":"loud"},"ipfs":{"admit":["/ip4/127.0.0.1/tcp/4001"],"gateway_public":true}}`)
	_, err := Load(path, env(map[string]string{"CLUSTER_RESTAPI_LISTEN": "/ip4/0.0.0.0/tcp/9094", "CLUSTER_HTTP_INSECURE": "perhaps"}),
		map[string]string{"no.such": "1"})
	if err == nil {
		t.Fatal("accepted")
	}
	for _, want := range []string{`unknown key "peernam"`, `"ipfs.gateway_public" is no longer a setting`, "ipfs.admit", "replication.min 3", `"nowhere" is not a multiaddr`, "cluster.voters: 4",
		"repair.below_min_grace", `log.level: "loud"`, "restapi.listen: /ip4/0.0.0.0/tcp/9094 is reachable", "CLUSTER_HTTP_INSECURE", `unknown setting "no.such"`} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("nothing says %s in:\n%v", want, err)
		}
	}
}

func TestOpenListenersNeedCredentials(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Config)
		ok     bool
	}{
		"open":           {func(c *Config) { c.ProxyListen = []string{"/ip4/0.0.0.0/tcp/1"} }, false},
		"a name":         {func(c *Config) { c.RESTListen = []string{"/dns4/example.org/tcp/1"} }, false},
		"with users":     {func(c *Config) { c.ProxyListen = []string{"/ip4/0.0.0.0/tcp/1"}; c.Users = map[string]string{"a": "b"} }, true},
		"said so":        {func(c *Config) { c.ProxyListen = []string{"/ip4/0.0.0.0/tcp/1"}; c.Insecure = true }, true},
		"unix socket":    {func(c *Config) { c.RESTListen = []string{"/unix/tmp/x"} }, true},
		"gateway":        {func(c *Config) { c.IPFSGatewayListen = []string{"/ip4/0.0.0.0/tcp/1"} }, true},
		"gateway, whom?": {func(c *Config) { c.GatewayAuth = true }, false},
		"certificates": {func(c *Config) {
			c.RESTListen = []string{"/ip4/0.0.0.0/tcp/1"}
			c.TLSCert, c.TLSKey, c.ClientCA = "x", "x", "x"
		}, true},
		"certificates without TLS": {func(c *Config) { c.ClientCA = "x" }, false},
		"a page":                   {func(c *Config) { c.RESTOrigins = []string{"https://console.example:8443"} }, true},
		"all pages":                {func(c *Config) { c.RESTOrigins = []string{"*"} }, false},
		"a page's path":            {func(c *Config) { c.PinsvcOrigins = []string{"https://console.example/"} }, false},
		"a domain":                 {func(c *Config) { c.GatewayDomains = []string{"dweb.example"} }, true},
		"no domain":                {func(c *Config) { c.GatewayDomains = []string{"*.dweb.example"} }, false},
		"v6 loopback":              {func(c *Config) { c.RESTListen = []string{"/ip6/::1/tcp/1"} }, true},
		"half of TLS":              {func(c *Config) { c.TLSCert = "x" }, false},
		"a node elsewhere":         {func(c *Config) { c.IPFSNode, c.IPFSNodeAuth = "https://ipfs.example:5001", "ann:secret" }, true},
		"a node's multiaddr":       {func(c *Config) { c.IPFSNode = "/ip4/127.0.0.1/tcp/5001" }, true},
		"a node's socket":          {func(c *Config) { c.IPFSNode = "unix:///run/ipfs/api.sock" }, true},
		"a node without scheme":    {func(c *Config) { c.IPFSNode = "localhost:5001" }, false},
		"a node with a password":   {func(c *Config) { c.IPFSNode = "http://ann:secret@localhost:5001" }, false},
		"a node's path":            {func(c *Config) { c.IPFSNode = "http://localhost:5001/api/v0" }, false},
		"a password for no node":   {func(c *Config) { c.IPFSNodeAuth = "ann:secret" }, false},
		"a node here and there":    {func(c *Config) { c.IPFSNode, c.IPFSRepo = "http://localhost:5001", "/srv/ipfs" }, false},
		"empty secret":             {func(c *Config) { c.Users = map[string]string{"a": ""} }, false},
	} {
		c := New()
		test.change(&c)
		if problems := c.Validate(); (len(problems) == 0) != test.ok {
			t.Errorf("%s: %v", name, problems)
		}
	}
}

func TestNodeURL(t *testing.T) {
	for text, want := range map[string]string{"": "", "http://localhost:5001": "http://localhost:5001", "/ip4/127.0.0.1/tcp/5001": "http://127.0.0.1:5001",
		"/dns/ipfs.example/tcp/443/https": "https://ipfs.example:443", "/unix/run/api.sock": "unix:///run/api.sock"} {
		if got, err := (Config{IPFSNode: text}).NodeURL(); err != nil || got != want {
			t.Errorf("%q is %q, %v; want %q", text, got, err, want)
		}
	}
}

// An invalid value gets a readable error and causes no errors for other settings.
func TestUnreadableValues(t *testing.T) {
	path := filepath.Join(t.TempDir(), "service.json")
	nothing := func(string) (string, bool) { return "", false }
	for _, test := range []struct{ key, text, json, want string }{
		{"replication.min", "x", `"x"`, `"x" is not an integer`},
		{"replication.max", "", `""`, `"" is not an integer`},
		{"ipfs.public", "nein", `"nein"`, `"nein" is not true or false`},
		{"backup.interval", "10", `"10"`, `"10" is not a duration such as 90s, 10m or 30d`},
		{"ipfs.storage_max", "-1", `"-1"`, `"-1" is not a size such as 10GiB or 500GB`},
		{"ipfs.storage_max", "10XB", `-1`, `expected a size such as "500GB"`},
		{"replication.min", "2.5", `2.5`, "expected an integer"},
		{"ipfs.public", "1.5", `1`, "expected true or false"},
		{"log.level", "", `7`, `expected a string, such as "a"`},
		{"restapi.listen", "", `{}`, `expected a list of strings, such as ["a", "b"]`},
		{"tags", "a", `["a:b"]`, `expected an object of strings, such as {"zone": "eu-1"}`},
	} {
		section, name, nested := strings.Cut(test.key, ".")
		file := fmt.Sprintf(`{%q: %s}`, section, test.json)
		if nested {
			file = fmt.Sprintf(`{%q: {%q: %s}}`, section, name, test.json)
		}
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(path, nothing, nil); err == nil || err.Error() != path+": line 1: "+test.key+": "+test.want {
			t.Errorf("%s: got %v, want %s", file, err, test.want)
		}
		if test.json != strconv.Quote(test.text) {
			continue
		}
		if _, err := Load("", nothing, map[string]string{test.key: test.text}); err == nil || err.Error() != "flag "+test.key+": "+test.want {
			t.Errorf("--set %s=%s: got %v, want %s", test.key, test.text, err, test.want)
		}
	}
}

func TestNestAndRead(t *testing.T) {
	nested := Nest(map[string]any{"a.b": 1, "a.c": 2, "d": 3})
	inner, ok := nested["a"].(map[string]any)
	if !ok || inner["b"] != 1 || inner["c"] != 2 || nested["d"] != 3 {
		t.Errorf("got %v", nested)
	}
	keys := map[string]bool{}
	for _, s := range settings {
		if keys[s.key] || s.help == "" {
			t.Errorf("%s stands twice, or without help", s.key)
		}
		keys[s.key] = true
	}
	if slices.Contains(syntax.List("a, ,b"), "") {
		t.Error("an empty item in a list")
	}
}

// A truncated or unreadable file is an error; it never yields the defaults or partial settings.
func TestTruncatedFile(t *testing.T) {
	whole := `{"peername": "a", "ipfs": {"public": false}, "replication": {"min": 2, "max": 3}}`
	path := filepath.Join(t.TempDir(), "service.json")
	for n := range len(whole) {
		if err := os.WriteFile(path, []byte(whole[:n]), 0o600); err != nil {
			t.Fatal(err)
		}
		if e, err := Load(path, func(string) (string, bool) { return "", false }, nil); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("cut off after %d bytes: %+v, %v", n, e.Config.PeerName, err)
		}
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(path, 0o700); err != nil { // reading it fails
		t.Fatal(err)
	}
	if _, err := Load(path, func(string) (string, bool) { return "", false }, nil); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("not readable: %v", err)
	}
}

// TestThroughLibp2p checks that the libp2p listener needs a secret, credentials or http.insecure.
func TestThroughLibp2p(t *testing.T) {
	secret := strings.Repeat("0a", 32)
	for _, test := range []struct {
		change func(*Config)
		want   string // substring of the only problem; "": none
	}{
		{func(*Config) {}, "or restapi.libp2p_secret"},
		{func(c *Config) { c.RESTSecret = "0a" }, "64 hexadecimal digits"},
		{func(c *Config) { c.RESTSecret = parsedSecret(t, secret) }, ""},
		{func(c *Config) { c.Users = users{"ann": "right"} }, ""},
		{func(c *Config) { c.Insecure = true }, ""},
		{func(c *Config) { c.ClientCA, c.TLSCert, c.TLSKey = "ca", "cert", "key" }, "set http.users"},
		{func(c *Config) { c.RESTLibp2p = []string{"/ip4/127.0.0.1/udp/9098/quic-v1"} }, "not a TCP address"},
	} {
		c := New()
		c.RESTLibp2p = []string{"/ip4/0.0.0.0/tcp/9098"}
		test.change(&c)
		problems := c.Validate()
		if test.want == "" && len(problems) > 0 || test.want != "" && (len(problems) == 0 || !strings.Contains(problems[0].Error(), test.want)) {
			t.Errorf("%q: %v", test.want, problems)
		}
	}
	e := Effective{Config: New()}
	e.RESTSecret = parsedSecret(t, secret)
	for _, line := range e.Lines() {
		if text, ok := line.Value.(string); ok && strings.Contains(text, secret) {
			t.Errorf("%s is shown", line.Key)
		}
	}
}

func parsedSecret(t *testing.T, text string) (s secret) {
	t.Helper()
	if err := parse(text+"\n", &s); err != nil || len(s.Key()) != 32 {
		t.Fatalf("%d bytes, %v", len(s.Key()), err)
	}
	return s
}
