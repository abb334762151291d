package join

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

func TestExposureInARestrictedCluster(t *testing.T) {
	cluster := api.Restrictions{Private: true, GatewayAuth: true, Credentials: true}
	view := func(use func([]api.PeerView)) {
		use([]api.PeerView{{Report: api.PeerReport{Peer: "open"}}, {Report: api.PeerReport{Peer: "closed", Restrictions: cluster}}})
	}
	type settings = map[string]string
	for name, test := range map[string]struct {
		inherited api.Restrictions
		set       settings
		alerts    []string
	}{
		"inherited":       {cluster, settings{}, nil},
		"an existing mix": {api.Restrictions{}, settings{}, []string{"ipfs.public", "ipfs.gateway_auth"}},
		"overridden":      {cluster, settings{"ipfs.public": "true", "ipfs.gateway_auth": "false"}, []string{"ipfs.public"}},
		"confirmed":       {cluster, settings{"ipfs.public": "true", "ipfs.allow_mixed": "true"}, nil},
	} {
		dir := t.TempDir()
		if err := datadir.SaveInherited(dir, test.inherited); err != nil {
			t.Fatal(err)
		}
		test.set["http.users"], test.set["ipfs.gateway_listen"] = "admin:a-long-password", "/ip4/127.0.0.1/tcp/0"
		loaded, err := datadir.LoadSettings(dir, func(string) (string, bool) { return "", false }, test.set)
		if err != nil {
			t.Fatal(err)
		}
		access := Access{Self: "self", Config: loaded.Config, WithView: view, Users: func() (bool, bool) { return true, false }, Restored: func() []string { return nil }}
		var alerts []string
		for _, c := range access.Conditions() {
			alerts = append(alerts, c.Subject)
		}
		if !slices.Equal(alerts, test.alerts) || access.Strictest() != cluster {
			t.Errorf("%s: alerts %q, passes on %+v", name, alerts, access.Strictest())
		}
		if name == "inherited" && loaded.Restrictions() != cluster {
			t.Errorf("the peer has %+v", loaded.Restrictions())
		}
	}
}

// A peer without users of its own gets those that the cluster stores, so it may well require credentials.
func TestNoteOnCredentials(t *testing.T) {
	notes := Notes(api.Restrictions{Credentials: true}, config.New(), config.New())
	if len(notes) != 1 || !strings.Contains(notes[0], "this peer will require the users that the cluster stores") {
		t.Errorf("%q", notes)
	}
}
