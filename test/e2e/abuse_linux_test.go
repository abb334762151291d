//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// abuseShell defines says PATTERN COMMAND..., fails PATTERN COMMAND... and serves STATUS HOST/PATH..., which
// waits for each of the gateways in $peers.
const abuseShell = `
	says() { "${@:2}" >out 2>&1 && grep -Eq "$1" out || { echo "$*"; cat out; return 1; }; }
	fails() { ! "${@:2}" >out 2>&1 && grep -Eq "$1" out || { echo "$*"; cat out; return 1; }; }
	serves() {
		for address in "${@:2}"; do for peer in $peers; do
			deadline=$((SECONDS + 30))
			until test "$(curl -sS -o body -w '%{http_code}' -H "Host: ${address%%/*}" "http://$peer:8080/${address#*/}")" = $1; do
				test $SECONDS -lt $deadline || { echo "$address: want $1"; cat body; return 1; }; sleep 0.1
			done
		done; done
	}
	`

// An operator gets from a reported address to the customers, and takes their sites offline.
func TestAbuseReport(t *testing.T) {
	t.Parallel()
	s := startSiteTest(t)
	bob := s.Bob.Shell(`mkdir -p www/blog; echo bob >www/index.html; echo blog >www/blog/index.html; cluster-ctl add -r -Q www`)
	alice := s.Alice.Shell(`mkdir -p www/a www/ipfs; echo alice >www/index.html; echo phishing >'www/a/log in'
		echo disguised >www/ipfs/` + bob + `; cluster-ctl add -r -Q www`)
	blog := s.Admin.Shell(`cluster-ctl deny add --dry-run ` + bob + `/blog 2>/dev/null | sed -n 's/^would deny //p'`)
	const empty = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
	for domain, root := range map[string]string{"alice.test": alice, "bob.test": bob, "dweb.test": bob, "blog.test": blog, "empty.test": empty,
		"public.test": rawCid(t, 1, 1).String()} {
		s.dns.Store(domain, "/ipfs/"+root)
	}
	prelude := fmt.Sprintf("alice=%s bob=%s owned='%s' peers='%s %s'", alice, bob, strings.Join(s.owned, " "), s.Peers[0].IP, s.Peers[2].IP) + abuseShell
	s.Admin.Shell(prelude + `cluster-ctl --namespace alice name publish www $alice
		cluster-ctl --namespace alice follow add bob.test; cluster-ctl --namespace alice follow add blog.test
		cluster-ctl namespace update bob --trash 1h
		add() { mkdir -p $1/d; echo phishing >$1/d/$1; seq 99999 >$1/z; cluster-ctl --namespace bob add -r -Q --name "$@" $1; }
		add sharded --shard; add coded --erasure 2+1
		cluster-ctl --namespace bob pin rm $(add trashed)
		add alone --replication 1 --allocations ` + s.Peers[1].Name)
	s.Admin.Shell(prelude + denyReported)
	s.Admin.Shell(prelude + `until says ^alice cluster-ctl deny claims blog.test; do test $SECONDS -lt 30; sleep 0.1; done
		cluster-ctl namespace suspend alice --reason unpaid; serves 200 $owned alice.test/
		says 'Sites: offline' cluster-ctl namespace suspend alice --reason phishing --sites-offline
		serves 410 $owned alice.test/; serves 200 bob.test/ blog.test/ plain.test/ipfs/$alice/
		says 'alice.*Sites: offline' cluster-ctl namespace ls
		says '^customers: alice$' cluster-ctl deny add --dry-run owned.test`)
	s.Peers[0].Shell(`cluster-service state export -f pins.json`)
	s.Admin.Shell(prelude + `cluster-ctl namespace resume alice; serves 200 $owned alice.test/
		says 'unpaid$' cluster-ctl namespace suspend alice --reason unpaid; cluster-ctl namespace resume alice`)
	s.Peers[0].Shell(`cluster-service state import --revert settings pins.json`)
	s.Admin.Shell(prelude + `serves 410 $owned alice.test/
		cluster-ctl namespace create carol; cluster-ctl namespace suspend carol --reason phishing --sites-offline
		says 'ipfs gc' cluster-ctl namespace rm carol`)
	s.changeAndRemoveSite(prelude)

	s.Peers[1].Kill()
	s.Admin.Shell(prelude + `fails 'incomplete.*unreadable: 1 ' cluster-ctl deny claims --strict "$alice/a/log in"; grep 'coded.*contains' out
		says 'warning: .* taken to be a gateway' cluster-ctl deny add --dry-run https://public.test/ipfs/$bob; grep "would deny $bob" out`)
	s.Peers[0].Kill()
	s.Peers[2].Kill()
	s.Peers[2].Start()
	s.Admin.Shell(prelude + `peers=` + s.Peers[2].IP + `; serves 410 ` + s.owned[0])
}

// changeAndRemoveSite checks that a page stays denied through a sync, and a site offline without its namespace.
func (s *siteTest) changeAndRemoveSite(prelude string) {
	prelude += `dave='cluster-ctl --namespace dave'
		publish() { root=$($dave sync -Q dave --name www --publish www); serves 200 $name.ipns.dweb.test/; }
		`
	root := s.Admin.Shell(prelude + `cluster-ctl namespace create dave >out
		name=$($dave --enc json name create www | jq -r '.name | ltrimstr("/ipns/")'); site=$name.ipns.dweb.test; echo $site >site
		mkdir -p dave/signin dave/files; echo dave >dave/index.html; echo password >dave/signin/index.html; echo virus >dave/files/a.exe
		publish
		for dir in signin/ files; do says 'also denied /ipns/' cluster-ctl deny add --reason phishing https://$site/$dir; done
		echo style | tee dave/signin/a.css >dave/files/b; cp dave/signin/index.html dave/moved.html
		echo '/login /moved.html 200' >dave/_redirects; echo new >dave/new
		publish; serves 200 $site/new
		serves 410 $site/{signin,signin/,signin/index.html,moved.html,login,files/,files/a.exe} plain.test/ipfs/$root/signin/
		for dir in signin files/; do cluster-ctl deny rm https://$site/$dir >out; done
		serves 200 $site/{signin/,login,files/a.exe}
		echo $root`)
	s.dns.Store("dave.test", "/ipfs/"+root)
	s.Admin.Shell(prelude + `serves 200 dave.test/
		cluster-ctl namespace suspend dave --reason phishing --sites-offline; cluster-ctl namespace rm --force --yes dave
		serves 410 dave.test/ $(cat site)/; serves 200 bob.test/`)
}

const denyReported = `deny='cluster-ctl deny add --reason complaint'
	fails 'no entry' $deny https://alice.test/absent
	fails "cluster's gateway" $deny https://dweb.test/
	fails 'no TXT record' $deny https://plain.test/
	links='cluster-ctl --namespace alice download-link'; link=$($links create "$alice/a/log in")
	says '^customers: alice' $deny --dry-run "$link"
	$links revoke $($links ls | cut -d ' ' -f 1); fails 'of namespace alice' $deny "$link"
	test -z "$(cluster-ctl deny ls)"

	says '^customers: alice' $deny '<hxxps://owned[.]test/a/log%20in?id=1#top>'
	serves 410 alice.test/a/log%20in; serves 200 owned.test/
	bad=$(cluster-ctl deny ls | cut -d ' ' -f 1)
	for address in $bad "https://gateway.example/ipfs/$alice/a/log%20in"; do
		says 'search is complete' cluster-ctl deny claims --strict $address
		for pin in sharded coded 'trashed.*in the trash' alone; do grep "^bob.*$pin.*contains it" out; done
		test $(grep -c ^alice out) = 2
	done
	says 'claims removed: 0' cluster-ctl deny unpin owned.test/a/log%20in
	cluster-ctl deny rm ipns://owned.test/a/log%20in; serves 200 alice.test/a/log%20in

	says '^customers: alice$' $deny https://alice.test/ipfs/$bob; serves 410 alice.test/ipfs/$bob; serves 200 bob.test/
	cluster-ctl deny rm https://alice.test/ipfs/$bob
	fails 'no file' $deny https://bob.test/ipfs/$alice

	says 'only the name' $deny empty.test; cluster-ctl deny rm empty.test
	says '^/ipns/alice.test . denied' $deny alice.test
	cluster-ctl deny rm $alice; serves 200 owned.test/; serves 410 alice.test/ alice-test.ipns.dweb.test/
	cluster-ctl deny rm https://alice.test/
	$deny ${owned##* }; serves 410 $owned; cluster-ctl deny rm ${owned##* }
	test -z "$(cluster-ctl deny ls)"`
