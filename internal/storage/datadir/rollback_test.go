package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
)

// An earlier release either finds the inherited restrictions in service.json, or refuses the directory.
func TestGuardRollback(t *testing.T) {
	noEnvironment := func(string) (string, bool) { return "", false }
	const gateway = `"ipfs": {"gateway_listen": ["/ip4/127.0.0.1/tcp/8080"]}`
	for name, test := range map[string]struct {
		text    string
		mode    os.FileMode
		flags   map[string]string
		refused bool
	}{
		"no file":         {},
		"empty section":   {text: `{"ipfs": null, "peername": "p"}`, mode: 0o600},
		"gateway":         {text: `{"http": {"users": {"u": "a-long-password"}}, ` + gateway + `}`, mode: 0o600},
		"users elsewhere": {text: `{` + gateway + `}`, mode: 0o600, flags: map[string]string{"http.users": "u:a-long-password"}, refused: true},
		"read-only":       {text: `{}`, mode: 0o400, refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(err error) {
				if t.Helper(); err != nil {
					t.Fatal(err)
				}
			}
			dir := t.TempDir()
			path := filepath.Join(dir, ConfigFile)
			if check(SaveInherited(dir, api.Restrictions{Private: true, GatewayAuth: true})); test.text != "" {
				check(os.WriteFile(path, []byte(test.text), test.mode))
			}
			start := func(flags map[string]string) (_ config.Effective, refused bool) {
				settings, err := LoadSettings(dir, noEnvironment, flags)
				check(err)
				check(GuardRollback(dir, settings))
				format, err := readFormat(dir)
				check(err)
				return settings, format > formatVersion
			}
			want, refused := start(test.flags)
			old, err := config.Load(path, noEnvironment, test.flags)
			if check(err); refused != test.refused || !refused && (old.Restrictions() != want.Restrictions() || old.PeerName != want.PeerName) {
				t.Errorf("refused: %v; an earlier release reads %+v", refused, old.Restrictions())
			}
			if _, refused := start(map[string]string{"ipfs.public": "false", "ipfs.gateway_auth": "false"}); refused {
				t.Error("refused with explicit settings")
			}
		})
	}
}

// Earlier releases refuse the directory from when a disk is listed until the last one is retired.
func TestGuardRollbackWithDisks(t *testing.T) {
	dir := t.TempDir()
	repository := filepath.Join(dir, "ipfs")
	write := func(name string) func() error {
		return func() error { return os.WriteFile(filepath.Join(repository, name), nil, 0o600) }
	}
	for i, step := range []struct {
		change func() error
		disks  string
		format int
	}{
		{func() error { return os.Mkdir(repository, 0o700) }, "", formatVersion},
		{write("config"), "/mnt/a", formatDisks},
		{write(disksFile), "", formatDisks},
		{func() error { return os.Rename(repository, repository+".unmounted") }, "", formatDisks},
		{func() error { return os.Rename(repository+".unmounted", repository) }, "", formatDisks},
		{func() error { return os.Remove(filepath.Join(repository, disksFile)) }, "", formatVersion},
	} {
		settings, err := LoadSettings(dir, func(string) (string, bool) { return "", false }, map[string]string{"ipfs.disks": step.disks})
		if err = errors.Join(err, step.change(), GuardRollback(dir, settings)); err != nil {
			t.Fatal(err)
		}
		if format, err := readFormat(dir); err != nil || format != step.format {
			t.Errorf("step %d: the format is %d, %v; want %d", i, format, err, step.format)
		}
	}
}
