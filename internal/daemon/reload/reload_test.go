package reload

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/util/logging"
)

// A reload applies what it can. Invalid settings change nothing and raise an alert until they are fixed.
func TestReload(t *testing.T) {
	var log strings.Builder
	level := &slog.LevelVar{}
	logger := logging.New(level, "text", &log)
	old := config.New()
	old.RESTListen, old.Users = []string{"/ip4/0.0.0.0/tcp/1"}, map[string]string{"ann": "first"}
	rules, err := Access(old, nil)
	if err != nil {
		t.Fatal(err)
	}
	r := &Settings{level: level, current: old, logger: logger, guard: auth.New(rules, logger)}
	load := func(change func(*config.Config), err error) func() (config.Config, error) {
		return func() (config.Config, error) {
			next := old
			change(&next)
			return next, err
		}
	}
	for name, bad := range map[string]func() (config.Config, error){
		"unreadable":       load(func(*config.Config) {}, errors.New("line 7")),
		"opens a listener": load(func(c *config.Config) { c.Users, c.RESTListen = nil, []string{"/ip4/127.0.0.1/tcp/1"} }, nil),
		"no authorities":   load(func(c *config.Config) { c.TLSCert, c.TLSKey, c.ClientCA = "a", "b", "nowhere" }, nil),
		"turns TLS on":     load(func(c *config.Config) { c.TLSCert, c.TLSKey = "a", "b" }, nil),
	} {
		r.Reload(bad)
		if problems := r.Conditions(); len(problems) != 1 || problems[0].Name != api.AlertSettings {
			t.Errorf("%s: %v", name, problems)
		}
		if len(r.current.Users) != 1 {
			t.Errorf("%s: the users are gone", name)
		}
	}
	r.Reload(load(func(c *config.Config) {
		c.Users, c.LogLevel, c.Voters = map[string]string{"ann": "second", "bob": "x"}, "debug", 3
	}, nil))
	if problems := r.Conditions(); len(problems) > 0 {
		t.Error(problems)
	}
	if level.Level() != slog.LevelDebug || r.current.Users["ann"] != "second" || r.current.Voters != old.Voters {
		t.Errorf("level %s, %+v", level.Level(), r.current)
	}
	last := log.String()[strings.LastIndex(strings.TrimSpace(log.String()), "\n")+1:]
	if !strings.Contains(last, "changed=\"[http.users log.level]\"") || !strings.Contains(last, "need_a_restart=[cluster.voters]") || strings.Contains(log.String(), "second") {
		t.Error(last)
	}
}
