package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestSourceGateways(t *testing.T) {
	for text, want := range map[string]string{
		"https://me:SECRET@a.example/SECRET/ipfs/?token=SECRET, http://[::1]:8080": "<nil>",
		"me:SECRET@a.example":                       "entry 1: not a URL",
		"https://a.example,SECRET":                  "entry 2: not a URL",
		"https://SECRET:1/x@a.example":              "percent-encode",
		"https://a.example/ipfs/SECRET":             "names content",
		"https://a.example:5001/api/v0":             "RPC API",
		"https://a.example:65536":                   "the port",
		"https://a.example/ https://b.example":      "with commas",
		"https://a.example,https://a.example/ipfs/": "entry 2 repeats entry 1",
		"a,b,c,d,e,f,g,h,i":                         "at most 8",
	} {
		c := New()
		if err := parse(text, &c.sourceGateways); err != nil {
			t.Fatal(err)
		}
		problems, lines := fmt.Sprint(errors.Join(c.Validate()...)), Effective{Config: c}.Lines()
		if !strings.Contains(problems, want) {
			t.Errorf("%s: %s, want %s", text, problems, want)
		}
		encoded, err := json.Marshal(lines)
		if err != nil || strings.Contains(fmt.Sprint(problems, lines, string(encoded), c.Shared(), c.Warnings()), "SECRET") {
			t.Errorf("%s: the secret is shown, or %v", text, err)
		}
	}
}

func TestSourceGatewaysNeedAnEmbeddedNode(t *testing.T) {
	c := New()
	c.IPFSNode, c.sourceGateways = "http://127.0.0.1:5001", []string{"https://a.example"}
	if got := fmt.Sprint(c.Validate()); !strings.Contains(got, "ipfs.source_gateways: an external node") {
		t.Error(got)
	}
}
