package settings

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/crypto/bcrypt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
	"github.com/holdfast-ipfs/holdfast/internal/observe/drift"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// world is a leader whose peers apply every change at once.
type world struct {
	*recordtest.Log
	t       *testing.T
	service Service
	peers   []string // the own settings of each, or "down"
	audit   []string
}

func newWorld(t *testing.T, peers ...string) *world {
	w := &world{Log: recordtest.NewLog(t), t: t, peers: peers}
	members := map[peer.ID]string{}
	for i := range peers {
		members[peer.ID(fmt.Sprint(i))] = fmt.Sprint("p", i)
	}
	w.service = Service{Store: NewStore(w.Table(), w.Pinset), Cluster: w, Members: func() map[peer.ID]string { return members },
		Preview: func(stored Stored) *Combined { return combineWith(w.peers[0], stored) },
		Reports: func(visit func(string, bool, map[string]string)) {
			for i, own := range w.peers {
				if id := peer.ID(fmt.Sprint(i)); own != "down" {
					visit(members[id], i == 0, w.combined(own).Report(id, "cluster"))
				}
			}
		}}
	return w
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (w *world) RecordAudit(_ context.Context, action, detail string) error {
	w.audit = append(w.audit, action+" "+detail)
	return nil
}

func (w *world) combined(own string) *Combined {
	return combineWith(own, must(w.service.Store.Load(w.t.Context())))
}

func combineWith(own string, stored Stored) *Combined {
	loaded := must(config.Load("", func(string) (string, bool) { return "", false }, must(config.ParseAssignments(strings.Fields(own)))))
	sources := map[string]string{}
	for _, line := range loaded.Lines() {
		sources[line.Key] = line.Source
	}
	return Combine(loaded.Config, sources, stored)
}

func (w *world) change(namespace, body string) (api.Settings, error) {
	return w.service.change(caller.Self(w.t.Context()), ops.SettingsRequest{Namespace: namespace, JSON: []byte(body)})
}

func (w *world) alerts() (names []string) {
	for _, c := range drift.Conditions(w.service.Reports) {
		names = append(names, c.Name+":"+c.Subject)
	}
	return names
}

func same[T any](t *testing.T, what string, got T, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("%s: got %v, want %s", what, got, want)
	}
}

func TestInvalidChangeChangesNothing(t *testing.T) {
	w := newWorld(t, "ipfs.gateway_domains=dweb.example", "", "")
	must(w.change("", `{"set":{"http.users.ann":"first","replication.min":"3","replication.max":"3"}}`))
	for _, c := range []struct{ namespace, body, want string }{
		{"", `{"set":{"replication.max":"2","restapi.origins":"https://a.example"}}`, "min at most max"},
		{"", `{"unset":["replication.max"]}`, "min at most max"},
		{"", `{"set":{"replication.max":"many"}}`, "not an integer"},
		{"", `{"set":{"replication.max":4}}`, "strings as values"},
		{"", `{"set":{"replication.max":"4","replication.max":"5"}}`, "twice"},
		{"", `{"set":{"replication.max":"4"},"unset":["replication.max"]}`, "twice"},
		{"", `{"set":{"http.insecure":"true"}}`, "CLUSTER_HTTP_INSECURE"},
		{"", `{"unset":["ann:hunter2"]}`, "unknown setting"},
		{"", `{"set":{"restapi.origins":" "}}`, "config unset"},
		{"", `{"set":{"restapi.origins":"https://a.example/"}}`, "without a path"},
		{"", `{"set":{"restapi.origins":"null"}}`, "not an origin"},
		{"", `{"set":{"restapi.origins":"https://a.example:443"}}`, "default port"},
		{"", `{"set":{"restapi.origins":"https://ann:hunter2@a.example"}}`, "no user"},
		{"", `{"set":{"ipfsproxy.origins":"*"}}`, "wildcards"},
		{"", `{"set":{"ipfs.gateway_urls":"http://a.example"}}`, "use https"},
		{"", `{"set":{"ipfs.gateway_urls":"https://a.example,https://dweb.example"}}`, "redirects to subdomains"},
		{"", `{"set":{"ipfs.bootstrap":"/ip4/192.0.2.1/tcp/4001"}}`, "peer ID"},
		{"", `{"set":{"ipfs.delegated_routers":"https://ann:hunter2@a.example"}}`, "user or password"},
		{"", `{"set":{"ipfs.delegated_routers":"` + strings.Repeat("https://a.example,", 300) + `"}}`, "use at most 4096"},
		{"", `{"set":{"replication.min":"4","replication.max":"4"}}`, "add peers first"},
		{"", `{"set":{"http.users":""}}`, "no users"},
		{"", `{"set":{"http.users":"{}"}}`, "no user would be left"},
		{"", `{"set":{"http.users":"hunter2"}}`, "colon"},
		{"", `{"set":{"http.users":"ann:hunter2,\nbob:x"}}`, "comma"},
		{"", `{"set":{"http.users.ann":"ann:hunter2"}}`, "only the password"},
		{"", `{"set":{"http.users.ann":" "}}`, "blank"},
		{"", `{"set":{"http.users.ann":"$2y$hunter2"}}`, "malformed"},
		{"", `{"set":{"http.users.ann":"` + strings.Repeat("hunter2", 11) + `"}}`, "72 bytes"},
		{"", `{"set":{"http.users.":"hunter2"}}`, "empty"},
		{"", `{"unset":["http.users.ann"]}`, "no user would be left"},
		{"", `{"unset":["http.users.an"]}`, "has no user"},
		{"", `{"unset":["http.users"]}`, "APIs of p0"},
		{"default", `{"set":{"http.users.eve":"hunter2"}}`, "a namespace has only"},
		{"nobody", `{"set":{"restapi.origins":"https://a.example"}}`, "does not exist"},
	} {
		if _, err := w.change(c.namespace, c.body); !strings.Contains(fmt.Sprint(err), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", c.body, err, c.want)
		}
	}
	same(t, "revision", w.combined("").Revision(), "1")
}

func TestPasswordsAreHashedAndHidden(t *testing.T) {
	w := newWorld(t, "")
	must(w.change("", `{"set":{"http.users":"ann:hunter2,x"}}`))
	first := w.combined("").Config.Users["ann"]
	same(t, "the hash", bcrypt.CompareHashAndPassword([]byte(first), []byte("hunter2,x")), "<nil>")
	result := must(w.change("", `{"set":{"http.users.ann":"hunter2,x ","http.users.bob":"`+first+` \n"}}`))
	same(t, "users", w.combined("").Config.Users, "map[ann:"+first+" bob:"+first+"]")
	same(t, "audit", w.audit, "[config_set http.users=ann config_set http.users.ann config_set http.users.bob]")
	record := must(w.Pinset.Record(state.RecordKey{Kind: Kind.Name, Name: clusterRecord}))
	if seen := fmt.Sprint(result, record.Value, w.combined("http.users=ann:hunter2").Report("0", "")); strings.Contains(seen, "hunter2") || strings.Contains(seen, first) {
		t.Error(seen)
	}
	same(t, "secrets in a backup", secrets.Count(w.Pinset), "0")
	same(t, "import", api.CodeOf(records.Restorers{Kind}.Check(record)), string(api.CodeInvalid))
}

func TestOwnSettingWins(t *testing.T) {
	w := newWorld(t, "", "", "")
	must(w.change("", `{"set":{"replication.min":"3","replication.max":"4","http.users.ann":"x"}}`))
	const certificates = "http.tls_cert=a http.tls_key=b http.client_ca=c"
	for own, want := range map[string]string{
		"":                  "3 4 ann []",
		"replication.max=4": "3 4 ann []",
		"replication.min=1": "1 4 ann [settings_differ:replication.min]",
		"replication.max=2": "2 2 ann [settings_differ:replication.max settings_differ:replication.min]",
		"http.users=ann:y":  "3 4 ann [settings_differ:http.users passwords_differ:]",
		"http.users=":       "3 4 ann []",
		"http.users={}":     "3 4 ann []",
		certificates:        "3 4  [settings_differ:http.users]",

		"http.users=bob:y cluster.may_differ=http.users": "3 4 bob []",
		"http.users= cluster.may_differ=http.users":      "3 4  []",
		certificates + " http.users=":                    "3 4  [settings_differ:http.users]",
		"http.users= http.cluster_users=true":            "3 4 ann []",
		certificates + " http.cluster_users=true":        "3 4 ann []",
	} {
		w.peers = []string{own, own, own}
		c := w.combined(own).Config
		same(t, own, fmt.Sprintf("%d %d %s %v", c.ReplicationMin, c.ReplicationMax, shown(linesOf(c)[UsersKey]), w.alerts()), want)
	}
}

func TestGatewayURLsKeepTheirOrder(t *testing.T) {
	const urls = "https://www.example,https://a.example"
	w := newWorld(t, "")
	all := must(w.change("", `{"set":{"ipfs.gateway_urls":"`+urls+`"}}`)).Settings
	same(t, "shown", all[slices.IndexFunc(all, func(s api.Setting) bool { return s.Key == gatewayURLsKey })].Value, urls)
}

func TestOwnPasswordsAreCompared(t *testing.T) {
	w := newWorld(t, "http.users=ann:old", "http.users=ann:old")
	same(t, "equal passwords", w.alerts(), "[]")
	w.peers[1] = "http.users=ann:new"
	same(t, "different passwords", w.alerts(), "[passwords_differ:]")
	for i := range w.peers {
		w.peers[1-i] = "http.users=ann:" + string(must(bcrypt.GenerateFromPassword([]byte("old"), bcrypt.MinCost)))
		same(t, "one password in two forms", w.alerts(), "[settings_differ:password hashes]")
	}
	w.peers[0] = w.peers[1]
	same(t, "equal hashes", w.alerts(), "[]")
}

func TestPeerThatIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, began := newWorld(t, "http.users=ann:own", "down"), time.Now()
		same(t, "pending", must(w.change("", `{"set":{"http.users.ann":"x"}}`)).Pending, "[p1]")
		same(t, "wait", time.Since(began), "2s")
		if _, err := w.change("", `{"unset":["http.users"]}`); err == nil {
			t.Error("removed users that p1 may rely on")
		}
		w.peers[1] = w.peers[0]
		must(w.change("", `{"unset":["http.users"]}`))
		same(t, "users", w.combined("").Config.Users, "map[]")
	})
}

func TestConcurrentChangesAreValidatedTogether(t *testing.T) {
	w := newWorld(t, "", "")
	w.Before = func() error {
		w.Before = nil
		_, err := w.change("", `{"set":{"replication.max":"1"}}`)
		return err
	}
	_, err := w.change("", `{"set":{"replication.min":"2"}}`)
	same(t, "the later change", api.CodeOf(err), string(api.CodeInvalid))
}

// Whatever change is accepted, every peer can load the result.
func FuzzChange(f *testing.F) {
	f.Add(`{"set":{"replication.max":"3","restapi.origins":"https://a.example\r\nhttps://b.example"},"unset":["replication.min"]}`)
	f.Add(`{"set":{"http.users":"# admins\nann:x"}}`)
	f.Fuzz(func(t *testing.T, body string) {
		change, err := ops.SettingsRequest{JSON: []byte(body)}.Decode()
		values, refused := Values{}.changed("", change)
		if err != nil || refused != nil {
			return
		}
		for _, hash := range must(values.parse()).Users {
			must(bcrypt.Cost([]byte(hash)))
		}
		for key := range values {
			if !slices.Contains(keysOf(""), key) {
				t.Errorf("stored the key %q", key)
			}
		}
	})
}

func TestOnlyPublicPeersUseTheClustersNetwork(t *testing.T) {
	const seedID = "12D3KooWEks2S21Gd4MYnSnHgm2A4LE3Qj6HHYVeDQTErssuhrwe"
	const seed = "/ip4/192.0.2.1/tcp/4001/p2p/" + seedID
	w := newWorld(t, "")
	must(w.change("", `{"set":{"ipfs.bootstrap":"`+seed+`","ipfs.delegated_routers":"https://router.example"}}`))
	for own, want := range map[string]string{
		"":                                       "[" + seed + "] [https://router.example] []",
		"ipfs.bootstrap=":                        "[] [https://router.example] [settings_differ:ipfs.bootstrap]",
		"ipfs.delegated_routers=":                "[" + seed + "] [] [settings_differ:ipfs.delegated_routers]",
		"ipfs.public=false":                      "[] [] []",
		"ipfs.public=false ipfs.admit=" + seedID: "[] [] []",
		"ipfs.node=http://127.0.0.1:5001":        "[] [] []",

		"ipfs.public=false ipfs.admit=" + seedID + " ipfs.bootstrap=" + seed: "[" + seed + "] [] []",
	} {
		w.peers[0] = own
		used := w.combined(own).Config.Network()
		same(t, own, fmt.Sprint(used.Bootstrap, used.DelegatedRouters, w.alerts()), want)
	}
}
