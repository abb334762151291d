//go:build e2e

package e2e

import "testing"

// The ipfs command and dist keep their names through nginx after the loss of the peer that made the keys.
func TestKuboNamesOutliveTheirPeer(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	token := func(namespace, scopes string) string {
		return d.Admin.Run("cluster-ctl", "token", "create", "-Q", "--namespace", namespace, "--scope", scopes)
	}
	carol, first := d.NewCustomerWithScopes("carol", "read,add,pin,unpin,name"), d.Peers[0]
	release := func(version string) string {
		return "cluster-ctl dist publish -Q --unsigned " + writeRelease(t, version)
	}
	blog, carolsSite := carol.Run("ipfs", "key", "gen", "blog"), carol.Shell(release("v1.0.0"))

	site := "/ipns/" + d.Admin.Run("ipfs", "key", "gen", "--local", "dist-releases")
	if got := d.Admin.Shell("CLUSTER_TOKEN=" + token("default", "read,add,pin,unpin,node") + " " + release("v1.0.0")); got != site {
		t.Fatalf("the site is %s, want %s", got, site)
	}
	if keys := carol.Run("ipfs", "key", "ls"); keys != "blog\ndist-releases" {
		t.Errorf("a customer sees the keys %q", keys)
	}
	d.Admin.Run("cluster-ctl", "name", "adopt", "--peer", first.Name, "dist-releases")

	prepared := "/ipns/" + d.Admin.Run("ipfs", "key", "gen", "dist-prepared")

	for _, peer := range d.Peers {
		d.Admin.Run("curl", "-fsS", "-X", "POST", "http://"+peer.IP+":9095/api/v0/key/gen?local=true&arg=twin")
	}
	d.Admin.Shell(`[ $(for _ in 1 2 3; do echo text | ipfs key sign --key twin; done | grep -o 'k51[0-9a-z]*' | sort -u | wc -l) = 1 ]`)

	first.Kill()
	carol.Shell(`ipfs key gen draft; ipfs key rename draft final; ipfs key rm final`)
	page := carol.Shell("echo hello | ipfs add -Q")
	carol.Run("ipfs", "name", "publish", "--key", "blog", page)
	carol.Shell(`for _ in 1 2; do ipfs name resolve ` + blog + ` | grep ` + page + `; done`)
	if a, c := d.Admin.Shell(release("v1.1.0")), carol.Shell(release("v1.1.0")); a != site || c != carolsSite {
		t.Errorf("the sites moved from %s and %s to %s and %s", site, carolsSite, a, c)
	}
	if got := d.Admin.Shell("cluster-ctl dist publish -Q --unsigned --site prepared " + writeRelease(t, "v1.0.0")); got != prepared {
		t.Errorf("the site is %s, want the owned name %s", got, prepared)
	}
	for path, want := range map[string]string{blog: "hello", site + "/holdfast/versions": "v1.1.0", carolsSite + "/holdfast/versions": "v1.1.0"} {
		d.Outside.Shell(`until ipfs cat "$(ipfs name resolve --nocache ` + path + `)" | grep ` + want + `; do sleep 0.5; done`)
	}
	// Another peer would publish its own name instead.
	d.Admin.Shell(`for key in "" --key=self; do (! ipfs name publish $key ` + page + ` 2>&1) | grep 'no response from a peer'; done
		(! ipfs name publish --key twin ` + page + ` 2>&1) | grep 'node keys'
		echo text | ipfs key sign --key dist-prepared`)
}
