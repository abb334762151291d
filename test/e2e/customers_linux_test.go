//go:build e2e

package e2e

import "testing"

// customerFunctions are shell functions. says checks the output of a command, and soon repeats one until it succeeds.
const customerFunctions = `
says() { local out; out=$("${@:2}" 2>&1) || true; grep -qi -- "$1" <<<"$out" || { echo "$*: $out" >&2; return 1; }; }
soon() { local try; for try in $(seq 120); do "$@" 2>/dev/null && return; sleep 0.$((try < 8 ? try + 1 : 9)); done; "$@"; }
thrice() { "$@" && "$@" && "$@"; }
page() { curl -q -sS -L -b jar -c jar "${@:2}" "$CLUSTER_URL/ui/$1"; }
`

func TestCustomerAdministration(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	admin := func(script string) string { t.Helper(); return d.Admin.Shell(customerFunctions + script) }
	owner := admin(`cluster-ctl token create -Q --namespace alice --scope read,add,token --expire-in 30d`)
	alice := func(script string) string {
		t.Helper()
		return d.Alice.Shell(customerFunctions + `owner=` + owner + `; id=$(cut -d_ -f2 <<<$owner); ` + script)
	}

	root := alice(`echo kept >file; cluster-ctl add -Q file`)
	alice(`says 'scope token' cluster-ctl token ls
		cluster-ctl upload-url create --max-size 1MiB | sed 's|.*/||' >url
		cluster-ctl download-link create ` + root + ` >link
		stronger=$CLUSTER_TOKEN CLUSTER_TOKEN=$owner
		cluster-ctl token create -Q --namespace alice --scope read --expire-in 1d >child
		curl -q -fsS -u ":$(cat child)" http://` + d.Peers[2].IP + `:9094/version
		says 'cannot grant unpin' cluster-ctl token create --namespace alice --scope unpin --expire-in 1d
		says 'own namespace' cluster-ctl token ls --namespace bob
		says 'cannot revoke' cluster-ctl token revoke $stronger
		test "$(cluster-ctl token ls | cut -d' ' -f3 | uniq)" = alice
		page login -f -d token=$owner
		says 'Copy the new token' page tokens -d 'scope=read&expire-in=1d'
		soon says "by token:$id.*last used" cluster-ctl token ls
		(curl -sN "$CLUSTER_URL/events" -D opened || true; touch ended) >/dev/null 2>&1 &
		soon says 200 cat opened; test ! -e ended`)

	admin(`says 'cannot be suspended' cluster-ctl namespace suspend default --reason mistake
		says 'needs a reason' curl -sS -X POST "$CLUSTER_URL/namespaces/alice/suspend?reason=a%0Ab"
		page login -f -d token=$CLUSTER_TOKEN
		page namespaces/alice/suspend -f -d 'reason=<unpaid>'
		soon says '&lt;unpaid' page namespaces/alice
		says Suspended cluster-ctl namespace update alice --max-pins 10
		echo more >file; cluster-ctl add --namespace alice file`)
	alice(`soon test -e ended
		thrice says 'suspended: <unpaid>' cluster-ctl pin ls
		thrice says suspended ipfs pin ls
		thrice says suspended curl -sS "$PINNING_URL/pins"
		thrice says suspended page tokens
		says suspended curl -sS -X POST -H 'Tus-Resumable: 1.0.0' -H 'Upload-Length: 1' "$CLUSTER_URL/uploads"
		says 'suspended; ask' curl -q -sS -d text "$CLUSTER_URL/upload/$(cat url)"
		says 403 curl -q -fsS "$(cat link)"
		says kept curl -q -sS "$GATEWAY_URL/ipfs/` + root + `"
		cp jar copy; page logout -X POST; mv copy jar`)
	d.Bob.Shell(customerFunctions + `cluster-ctl pin ls; says 'scope admin' cluster-ctl namespace resume alice`)

	// An import brings back the suspension and the tokens' parents.
	d.Peers[0].Shell(`cluster-service state export >suspended.ndjson`)
	d.Peers[2].Kill()
	admin(`soon cluster-ctl namespace resume alice`)
	revoke := `soon cluster-ctl --token $owner token revoke $id
		soon thrice says revoked cluster-ctl --token $(cat child) pin ls`
	alice(`soon thrice says "by token:$id.*last used" cluster-ctl --token $owner token ls
		says kept curl -q -fsS "$(cat link)"
		says 'session has ended' page tokens
		curl -q -fsS -d text "$CLUSTER_URL/upload/$(cat url)"
		` + revoke)
	d.Peers[0].Shell(`cluster-service state import --restore-tokens --revert settings suspended.ndjson`)
	d.Peers[2].Start()
	alice(`soon says suspended curl -sS http://` + d.Peers[2].IP + `:9094/pins`)
	admin(`cluster-ctl namespace resume alice`)
	alice(`soon says ` + root + ` cluster-ctl --token $(cat child) pin ls; ` + revoke)
}
