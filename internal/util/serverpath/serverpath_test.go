package serverpath

import (
	"strings"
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

func TestCustomersGetNoRemedyOfAnOperator(t *testing.T) {
	customer := api.WithCaller(t.Context(), api.Caller{Token: "t", Scopes: api.NewScopes(api.ScopeRead)})
	operator := api.WithCaller(t.Context(), api.Caller{User: "admin"})
	const contact = "the cause; contact the operator"
	for message, want := range map[string]string{
		"the cause; unpin something, or raise ipfs.storage_max":                                            "the cause; unpin something, or contact the operator",
		"the cause; free space on the full peers ('cluster-ctl ipfs gc'), or add peers":                    contact,
		"the cause; free space ('cluster-ctl ipfs gc'), or add peers":                                      contact,
		"the cause; free some space or add a disk (see 'cluster-ctl disks ls')":                            contact,
		"the cause; free some space, raise ipfs.storage_max or add a disk":                                 contact,
		"the cause; free some and try again":                                                               contact,
		"the cause; remove some files from the disk of the IPFS repository":                                contact,
		"the cause; see 'cluster-ctl disks ls'":                                                            contact,
		"the cause; 'cluster-ctl peers ls' shows why":                                                      contact,
		"the cause; check them with 'cluster-ctl health check'":                                            contact,
		"the cause; check 'cluster-ctl peers ls', and try again":                                           contact + ", and try again",
		"the cause; add peers, or choose a code with fewer shards":                                         contact + ", or choose a code with fewer shards",
		"the cause; free some space and restart the peer: no space left":                                   contact + ": no space left",
		"the cause: raise the limit there with 'ipfs config Datastore.StorageMax SIZE' and restart it":     "the cause: contact the operator",
		"the cause. Add or repair peers ('cluster-ctl peers ls' lists them)":                               "the cause. Contact the operator",
		"the cause. Lower the factors, or add or repair peers ('cluster-ctl peers ls' lists them)":         "the cause. Lower the factors, or contact the operator",
		`{"message":"a: full; free some space on the disk; b: full; free some space on the disk","x":"y"}`: `{"message":"a: full; contact the operator; b: full; contact the operator","x":"y"}`,
		"<p>the cause; see &#39;cluster-ctl disks ls&#39;</p>":                                             "<p>" + contact + "</p>",
		"it has no free space; see 'cluster-ctl status', or add the content again":                         "it has no free space; see 'cluster-ctl status', or add the content again",
	} {
		e := api.Errorf(api.CodeNoSpace, "%s", message)
		if got := HideFrom(customer, e).Message; got != want {
			t.Errorf("a customer gets %q, want %q", got, want)
		}
		if HideFrom(operator, e).Message != message || Hide(message) != message {
			t.Errorf("an operator does not get %q", message)
		}
	}
}

func TestSearchesInTheRequestAreBounded(t *testing.T) {
	echo := strings.Repeat("x=/a,", maxSearches+3)
	if got := (Filter{Request: echo}).Hide(echo); strings.Count(got, "/a") != maxSearches || strings.Count(got, placeholder) != 3 {
		t.Errorf("got %q", got)
	}
}
