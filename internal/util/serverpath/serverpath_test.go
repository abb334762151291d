package serverpath

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestHide(t *testing.T) {
	for message, want := range map[string]string{
		"open /var/lib/holdfast/ipfs/x.pack: permission denied":       "open [path]: permission denied",
		"/data is full; 0 B are left on the disk of /disk1.":          "[path] is full; 0 B are left on the disk of [path].",
		"rename /a/b /a/c: busy (dir=/mnt/ü)":                         "rename [path] [path]: busy (dir=[path])",
		`{"message":"database \"/srv/db\" failed\n/srv/log is gone"}`: `{"message":"database \"[path]\" failed\n[path] is gone"}`,
		"<p>read &#34;/srv/x&#34;</p>":                                "<p>read &#34;[path]&#34;</p>",
		"write /ipfs/pebbleds-packs/1.pack: full":                     "write [path]: full",
	} {
		if got := Hide(message); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, message := range []string{
		"no link named x under /ipfs/bafkqaaa/dir; try /ipns/example.org",
		"cannot dial /ip4/192.0.2.1/tcp/4001 or https://gateway.example/ipfs/x",
		"use POST /token or /api/v0/add; 3/4 and/or 1 MiB / s",
	} {
		if got := Hide(message); got != message {
			t.Errorf("%q became %q", message, got)
		}
	}
}

func TestInputOfTheClientIsKept(t *testing.T) {
	filter := Filter{Request: "/api/v0/files/stat?arg=/home/notes", KeepQuoted: true}
	if got := filter.Hide(`/home/notes and "/mine" are not in /srv/x`); got != `/home/notes and "/mine" are not in [path]` {
		t.Error(got)
	}
}

func TestHideFrom(t *testing.T) {
	e := api.Errorf(api.CodeNoSpace, "/srv is full")
	customer := api.WithCaller(t.Context(), api.Caller{Token: "t", Scopes: api.NewScopes(api.ScopeRead)})
	if got := HideFrom(customer, e); got.Message != "[path] is full" || got.Code != e.Code {
		t.Errorf("a customer gets %+v", got)
	}
	if got := HideFrom(api.WithCaller(t.Context(), api.Caller{User: "admin"}), e); got.Message != "/srv is full" {
		t.Errorf("an operator gets %+v", got)
	}
}
