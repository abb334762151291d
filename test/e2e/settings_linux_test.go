//go:build e2e

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// settingsShell has the functions of the scripts below.
const settingsShell = `set -x
	status() { want=$1; shift; test "$(curl -q -s -o body -D headers -w '%{http_code}' "$@")" = "$want" || { cat headers body; return 1; }; }
	everywhere() { for _ in 1 2 3; do status "$@"; done; }
	refused() { want=$1; shift; if "$@" >refusal 2>&1; then return 1; fi; cat refusal; grep -q -- "$want" refusal; }
	soon() { for _ in $(seq 40); do "$@" && return; sleep 2; done; return 1; }
	confirmed() { cluster-ctl --enc json config get >settings && ! grep pending settings; }
	config() { cluster-ctl --enc json config "$@" >settings; ! grep pending settings || soon confirmed; }
	`

func TestClusterWideSettings(t *testing.T) {
	t.Parallel()
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), ClusterUsers: true,
		Env: []string{"CLUSTER_IPFS_GATEWAY_ROUTING=true"}})
	changeDefaults(d)
	changeOrigins(d)
	changePassword(d)
	useOwnUsers(d.Peers[2])
	startWithClusterUsers(t, d)
	for _, p := range d.Peers {
		if log := p.Log(); strings.Contains(log, "hunter") || strings.Contains(log, "$2a$") {
			t.Errorf("%s has logged a password", p.Name)
		}
	}
}

func changeDefaults(d *fixture.Deployment) {
	d.Alice.Shell(settingsShell + `refused 'scope admin' cluster-ctl config set replication.max=1`)
	d.Admin.Shell(settingsShell + `
		refused 'min at most max' cluster-ctl config set replication.min=3
		config set replication.min=3 replication.max=3
		root=$(echo three | cluster-ctl add -Q -)
		curl -fsS $CLUSTER_URL/allocations/$root | grep '"replication_factor_min":3'
		curl -fsS $CLUSTER_URL/policy | grep '"replication_factor_min":3'
		cluster-ctl audit | grep 'config_set.*replication.min=3'
		for name in old new; do
			config set ipfs.gateway_urls=https://$name.example
			for _ in 1 2 3; do curl -fsS $GATEWAY_URL/routing/v1/providers/$root | grep $name.example; done
			for _ in 1 2 3; do curl -fsS $CLUSTER_URL/ui/ | grep $name.example; done
		done
		config unset replication.min replication.max
		test "$(cluster-ctl config get replication.max)" = 2`)
}

func changeOrigins(d *fixture.Deployment) {
	const app = "https://app.example"
	d.Admin.Shell(settingsShell + `app=` + app + ` alice=` + d.Alice.Token + ` bob=` + d.Bob.Token + ` console=https://console.example
		config set {restapi,pinsvc,ipfsproxy}.origins=$console
		cluster-ctl --namespace alice config set {restapi,pinsvc,ipfsproxy}.origins=$app
		cluster-ctl --namespace default config set {restapi,pinsvc,ipfsproxy}.origins=$app
		soon confirmed
		for request in $CLUSTER_URL/pins $PINNING_URL/pins "-XPOST $PROXY_URL/api/v0/"{version,pin/ls}; do
			status 204 -H "Origin: $app" -H 'Access-Control-Request-Method: POST' $request -X OPTIONS
			curl -q -fsS -D headers -A Mozilla/5.0 -e $app/ -H "Origin: $app" --oauth2-bearer $alice $request
			test "$(grep -ci "^access-control-allow-origin: $app" headers)" = 1
			status 403 -H "Origin: $app" --oauth2-bearer $bob $request
			status 403 -H "Origin: $app" --oauth2-bearer $CLUSTER_TOKEN $request
			status 403 -H "Origin: $app" -u admin:` + fixture.AdminPassword + ` $request
			status 200 -H "Origin: $console" --oauth2-bearer $CLUSTER_TOKEN $request
		done`)
	d.Peers[0].Shell(settingsShell + `
		cluster-service state export >export
		cluster-ctl --namespace alice config unset {restapi,pinsvc,ipfsproxy}.origins
		config unset ipfsproxy.origins
		(! cluster-service state import export 2>&1) | grep 'keep.*origins.* of alice'
		cluster-service state import --keep-changes export
		status 403 -H 'Origin: ` + app + `' --oauth2-bearer ` + d.Alice.Token + ` localhost:9094/version
		status 403 -H 'Origin: https://console.example' -u $CLUSTER_CREDENTIALS -X POST localhost:9095/api/v0/version
		cluster-service state import --revert settings export
		cluster-ctl --namespace alice config get restapi.origins | grep ` + app)
}

// useOwnUsers stores users through a peer that has its own, as after a lost password or before a move to the
// cluster's users. The peer's next start is without them.
func useOwnUsers(p *fixture.Peer) {
	p.Env = append(p.Env, "CLUSTER_HTTP_USERS=rescue:hunter3,"+fixture.AdminUser+":"+fixture.AdminPassword)
	p.Restart()
	p.Env = p.Env[:len(p.Env)-1]
	p.Shell(settingsShell + `
		printf '\xef\xbb\xbf%s\r\nann:hunter2\r\n' $CLUSTER_CREDENTIALS >users
		soon refused 'passwords' cluster-ctl health check
		cluster-ctl --basic-auth rescue:hunter3 config set --file users http.users 2>&1 | grep 'peer2 uses its own http.users'
		cluster-service config show 2>&1 | grep 'http.users: this peer uses its own'`)
}

func changePassword(d *fixture.Deployment) {
	d.Admin.Shell(settingsShell + `
		echo hunter1 | config set --file - http.users.ann
		token=$(curl -q -fsS -u ann:hunter1 -X POST $CLUSTER_URL/token | cut -d'"' -f4)
		everywhere 200 --oauth2-bearer $token $CLUSTER_URL/id
		echo hunter2 >password.txt
		brief=$(cluster-ctl token create -Q --namespace default --scope admin --expire-in 1h)
		refused 'token that expires' cluster-ctl --token $brief config set --file password.txt http.users.ann
		config set --file password.txt http.users.ann
		everywhere 200 -u ann:hunter2 $CLUSTER_URL/id
		everywhere 401 -u ann:hunter1 $CLUSTER_URL/id
		everywhere 401 --oauth2-bearer $token $CLUSTER_URL/id
		refused 'could be open' cluster-ctl config unset http.users`)
	d.Peers[0].Shell(`{ cluster-service state export; cluster-service config show; cluster-ctl config get; cluster-ctl audit; } >seen
		if grep -F -e hunter -e '$2a$' seen; then exit 1; fi`)
}

// startWithClusterUsers checks the first response of a peer that missed a change, has just joined, or has no leader.
func startWithClusterUsers(t *testing.T, d *fixture.Deployment) {
	start := func(p *fixture.Peer) {
		p.Start()
		for _, login := range []client.Config{{}, {User: "ann", Password: "hunter2"}} {
			login.Addrs, login.HTTPClient = []string{"http://127.0.0.1:9094"}, p.HTTP
			c, err := client.New(login)
			if err == nil {
				_, err = c.ID(t.Context())
			}
			if err == nil || !strings.Contains(err.Error(), "unauthorized") {
				t.Errorf("%s, as the user %q: %v", p.Name, login.User, err)
			}
		}
	}
	d.Peers[2].Stop()
	d.Peers[0].Shell(`cluster-ctl config unset http.users.ann 2>&1 | grep 'not confirmed by.*peer2'`)
	start(d.Peers[2])
	d.Peers[2].Shell(settingsShell + `cluster-service config show | grep '^http.users .* cluster '; soon cluster-ctl health check`)

	joined := d.NewPeer("peer3")
	joined.Env = slices.DeleteFunc(joined.Env, func(variable string) bool { return variable == "CLUSTER_HTTP_CLUSTER_USERS=true" })
	joined.Env = append(joined.Env, "CLUSTER_HTTP_INSECURE=true") // only the cluster's users close it
	joined.Run("cluster-service", "join", d.Peers[0].Run("cluster-service", "token", "create"))
	start(joined)
	joined.Kill()

	for _, p := range d.Peers {
		p.Kill()
	}
	// Without its pinset and a leader, the peer does not know the users. It must not open, nor accept ann's old password.
	joined.Shell(settingsShell + `
		rm -r $CLUSTER_DIR/state
		cluster-service daemon >log 2>&1 &
		trap "kill -9 $!; wait" EXIT
		soon grep -q 'possibly stale pinset' log
		status 401 localhost:9094/pins
		status 503 -u ann:hunter2 localhost:9094/pins`)
	start(d.Peers[0])
}
