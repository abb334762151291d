package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
)

func run(variables map[string]string, args ...string) (string, error) {
	var out bytes.Buffer
	p := program{streams{strings.NewReader(""), &out, &out}, environment{lookup: func(name string) (string, bool) {
		value, ok := variables[name]
		return value, ok
	}}}
	err := p.run(context.Background(), append([]string{"cluster-service"}, args...))
	return out.String(), err
}

func TestSecretsAreCreatedOnce(t *testing.T) {
	dir := t.TempDir()
	if out, err := run(nil, "secret", "create", "--secrets", dir); err != nil || !strings.Contains(out, secretFile) {
		t.Fatalf("%q, %v", out, err)
	}
	secret, err := run(nil, "secret", "show", "--secrets", dir, secretFile)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := join.ParseSecret(secret); err != nil {
		t.Errorf("%q: %v", secret, err)
	}
	if out, err := run(nil, "secret", "create", "--secrets", dir); err != nil || out != "" {
		t.Errorf("a second time: %q, %v", out, err)
	}
	if again, err := run(nil, "secret", "show", "--secrets", dir, secretFile); err != nil || again != secret {
		t.Errorf("it was %q and is %q (%v)", secret, again, err)
	}
	if info, err := os.Stat(filepath.Join(dir, usersFile)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v %v", info, err)
	}
}

func TestInitNeedsASecret(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "secret")
	if err := os.WriteFile(file, []byte("00ff\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, variables := range map[string]map[string]string{
		"set CLUSTER_SECRET_FILE or CLUSTER_SECRET": {},
		"64 hexadecimal digits":                     {"CLUSTER_SECRET": "hello"},
		file:                                        {"CLUSTER_SECRET_FILE": file},
		"no such file":                              {"CLUSTER_SECRET_FILE": file + "x"},
		"neither the bootstrap peer":                {"CLUSTER_SECRET": join.NewSecret().String()},
	} {
		_, err := run(variables, "daemon", "--init", "--dir", filepath.Join(dir, "peer"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", variables, err, want)
		}
	}
}

func TestSetSecret(t *testing.T) {
	for name, value := range map[string]string{secretFile: join.NewSecret().String(), usersFile: "admin:pass word"} {
		path := filepath.Join(t.TempDir(), name)
		for i, text := range []string{"\ufeff" + value + "\r\n", "", "hello", value + strings.Repeat(" ", 1<<20)} {
			err := setSecret(path, strings.NewReader(text))
			if stored, _ := os.ReadFile(path); (err == nil) != (i == 0) || string(stored) != value+"\n" {
				t.Errorf("%.80q: %v, and the file has %q", text, err, stored)
			}
		}
	}
}
