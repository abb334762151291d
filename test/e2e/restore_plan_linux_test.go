//go:build e2e

package e2e

import "testing"

// INV-RESTORE: through the balancer, with a peer down, and into a second cluster on the same network.
func TestRestoreOnlyAdds(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	sh := customerFunctions + `set -x; export CLUSTER_CTL_BACKUP_TARGET=` + d.Admin.Home + `/backup
		alice() { cluster-ctl --namespace alice "$@"; }
		bob() { cluster-ctl --namespace bob "$@"; }
		lacks() { local out; out=$("${@:2}") && ! grep -- "$1" <<<"$out"; }
		restore="backup restore --identity ` + d.Admin.Home + `/key --skip-tokens"
		`
	sh += d.Admin.Shell(sh+`mkdir site; echo malware >site/bad; echo dir=$(alice add -r -Q site) bad=$(alice add -Q --no-pin site/bad)
		for n in 1 2 3; do echo v$n=$(echo "version $n" | bob add -Q -); done
		echo feed=$(bob --enc json name create feed | jq -r .name)`) + "\n"
	d.Admin.Shell(sh + `bob name publish feed $v1 --ttl 1s; alice follow add $feed --wait
		alice name create www; alice name publish www $dir; alice pinset publish
		alice --enc json webhook add https://hooks.example/ --type pin.failed | jq -r .id >hook
		cluster-ctl deny add --reason complaint $bad; age-keygen -o key; cluster-ctl backup run --recipient $(age-keygen -y key) || test $? = 4`)
	d.Admin.Shell(sh + `bob name publish feed $v2; current() { alice follow check $feed --wait | grep $1; }; soon current $v2
		alice follow rm --keep-pins $feed; bob name publish feed $v3
		alice pinset unpublish; alice name rm --yes www; alice webhook rm $(cat hook)`)

	d.Admin.Shell(`for n in x y z; do cluster-ctl namespace create $n; cluster-ctl --namespace $n pinset publish
		cluster-ctl --namespace $n pinset unpublish; cluster-ctl namespace rm $n; done`)

	drill := d.NewPeer("drill")
	drill.Run("cluster-service", "init")
	drill.Start()
	drill.Shell(sh + `soon cluster-ctl namespace create ready
		bob $restore >report; bob $restore`)
	resolves := `resolves() { ipfs name resolve --nocache --dht-timeout 2s $feed | grep $1; }; `
	drill.Shell(sh + `soon says 'another node' bob --enc json name ls; grep 'on standby: 1' report
		alice $restore --drill || test $? = 4; says $bad cluster-ctl deny ls; says denylist alice cat $dir/bad
		lacks k51 alice name ls; lacks k51 alice pinset ls; lacks hooks alice webhook ls`)
	d.Outside.Shell(sh + resolves + `soon resolves $v3`)

	d.Admin.Shell(sh + `soon says 'revert follow,name,publication,webhook' alice $restore --dry-run
		(alice --enc json $restore && exit 1 || test $? = 4) | grep '"outcome": *"keep"'; lacks k51 alice follow ls
		alice $restore --keep-changes --revert follow
		movedOn() { alice --enc json follow check $feed | jq -e "[.versions[].cid] == [\"$v3\"]"; }; soon movedOn
		alice cat $v2 | grep 'version 2'
		lacks www alice name ls; lacks k51 alice pinset ls; lacks hooks alice webhook ls`)

	d.Peers[1].Kill() // only now, because the follow would wait for this peer's copy of the new version
	d.Admin.Shell(sh + `soon alice $restore --revert all; soon says www alice name ls; soon says k51 alice pinset ls; soon says hooks alice webhook ls`)

	d.Peers[0].Kill()
	d.Peers[2].Kill()
	drill.Shell(sh + `lacks standby bob $restore --take-over`)
	d.Outside.Shell(sh + resolves + `soon resolves $v1`)
}
