//go:build e2e

package e2e

import "testing"

// INV-TRASH: a customer undoes unpins through the load balancer while a peer is lost. Another customer, who
// has no trash, pins the same CID. An election may interrupt any request, so each step repeats until it has its effect.
func TestTrashThroughBalancer(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	sh := customerFunctions + `absent=` + rawCid(t, 41, 1).String() + `
		has() { local out; out=$(cluster-ctl $2 ls) && test "$(grep -c . <<<"$out")" = $1; }
		unpin() { cluster-ctl pin rm --no-status $1 || says not_found curl -sS "$CLUSTER_URL/allocations/$1"; }
		restore() { cluster-ctl trash restore --all && has 2 pin && has 0 trash; }
		`
	d.Admin.Shell(sh + `soon cluster-ctl namespace update alice --trash 7d`)
	add := `echo 'the only copy' >file; soon cluster-ctl add -Q --wait --replication-min 3 --replication-max 3 --name $name file | tail -1`
	sh += "root=" + d.Alice.Shell(sh+"name=notes; "+add) + "\n"
	d.Bob.Shell(sh + "name=copy; " + add + `
		soon says 'would lose the last copy' cluster-ctl pin rm --dry-run $root`)
	d.Alice.Shell(sh + `soon cluster-ctl pin add --no-status --replication-min 3 --replication-max 3 $absent
		soon says 'notes | goes to the trash until .* | then loses' cluster-ctl pin rm --dry-run $root
		soon says '1 of them would go to the trash. Nothing' cluster-ctl pin rm --dry-run $root
		soon says 'unless it was never complete' cluster-ctl pin rm --dry-run $absent`)

	d.Peers[2].Kill() // for all that the others know, it has completed the absent pin
	d.Alice.Shell(sh + `soon unpin $root; soon unpin $absent; soon has 2 trash; soon has 0 pin`)
	d.Bob.Shell(sh + `soon says 'the only copy' cluster-ctl cat $root
		soon unpin $root; soon has 0 trash
		soon says 'not in the trash' cluster-ctl trash restore $root`)
	d.Alice.Shell(sh + `soon restore
		soon says notes cluster-ctl pin ls $root
		soon says 'the only copy' cluster-ctl cat $root`)
	d.Bob.Shell(sh + `soon has 0 pin`)
}
