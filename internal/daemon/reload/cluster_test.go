package reload

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/settings"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// The APIs are never open while a peer moves from its own users to the cluster's, or loses those.
func TestUsersOfTheCluster(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	logger, log, own := slog.New(slog.DiscardHandler), recordtest.NewLog(t), config.New()
	own.Users = map[string]string{"ann": "own"}
	s, guard := New(own, map[string]string{"http.users": "file"}, nil, nil, logger), auth.New(auth.Config{Users: own.Users}, logger)
	s.Attach(guard, nil)
	marker := datadir.ClusterUsers(t.TempDir())
	s.SetUsersMarker(marker)
	expect := func(password string, want api.Code) {
		t.Helper()
		r, got := httptest.NewRequest(http.MethodGet, "/", nil), api.Code("")
		r.SetBasicAuth("ann", password)
		if _, refusal := guard.Policy().Authenticate(r); refusal != nil {
			got = refusal.Err.Code
		}
		if got != want {
			t.Errorf("password %q: got %q, want %q", password, got, want)
		}
	}
	table, store := settings.Kind.In(log.Table()), settings.NewStore(log.Table(), log.Pinset)
	check(table.PutSecret(t.Context(), records.Entry[settings.Values]{Name: "cluster"}, []byte(`{"http.users":"ann:shared","of.a_later_release":"1"}`)))
	check(s.LoadCluster(t.Context(), store))
	expect("own", "")
	expect("shared", api.CodeUnauthorized)

	reload := func(users string) {
		loaded, err := config.Load("", func(string) (string, bool) { return "", false }, map[string]string{"http.users": users})
		check(err)
		s.Reload(func() (config.Config, error) { return loaded.Config, nil })
		s.RecordSources(loaded)
	}
	reload("{}")
	expect("own", api.CodeUnauthorized)
	expect("shared", "")

	check(table.Remove(t.Context(), "", "cluster"))
	check(s.LoadCluster(t.Context(), store))
	expect("shared", api.CodeUnavailable)
	reload("{}")
	expect("shared", api.CodeUnavailable)

	// A restart, before the pinset is read.
	s, guard = New(config.New(), nil, nil, nil, logger), auth.New(auth.Config{}, logger)
	s.Attach(guard, nil)
	s.SetUsersMarker(marker)
	expect("shared", api.CodeUnavailable)

	reload("ann:own")
	if expect("own", ""); marker.InUse() {
		t.Error("the marker outlasts the peer's switch to its own users")
	}
}

func TestHeldNetworkHasOnlyThePeersOwnLists(t *testing.T) {
	own := config.New()
	own.IPFSPublic, own.IPFSDelegatedRouters = true, []string{"https://router.example"}
	for key, want := range map[string]string{"peername": "[] []", "ipfs.bootstrap": "[auto] []", "ipfs.delegated_routers": "[] [https://router.example]"} {
		sources := map[string]string{"ipfs.bootstrap": "default", "ipfs.delegated_routers": "default"}
		sources[key] = "file"
		s := New(own, sources, nil, nil, slog.New(slog.DiscardHandler))
		var got string
		s.HoldNetwork(true)
		s.FollowNetwork(func(bootstrap, routers []string) { got = fmt.Sprint(bootstrap, routers) })
		if got != want {
			t.Errorf("held, with its own %s: %s, want %s", key, got, want)
		}
		if s.HoldNetwork(false); got != "[auto] [https://router.example]" {
			t.Errorf("released, with its own %s: %s", key, got)
		}
	}
}
