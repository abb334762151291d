//go:build e2e

package e2e

import "testing"

// A customer logs in through the load balancer, and then needs no flags or variables.
func TestLogin(t *testing.T) {
	t.Parallel()
	got := deploy(t).Admin.Shell(`
cluster-ctl namespace create acme >&2
cluster-ctl token create --namespace acme --scope read,token -Q > ~/acme.token
admin=$CLUSTER_TOKEN
unset CLUSTER_TOKEN CLUSTER_CTL_HOST
echo wrong | cluster-ctl login acme --host $CLUSTER_URL || echo "wrong token: $?"
echo $admin | cluster-ctl login prod --host $CLUSTER_URL >&2
cluster-ctl login acme --host $CLUSTER_URL < ~/acme.token >&2
stat -c %a ~/.config/holdfast/logins.json
cluster-ctl token create --scope read --enc json | grep -o '"namespace": "acme"'
cluster-ctl --cluster prod token create --scope read || echo "no namespace: $?"
cluster-ctl __complete-values zsh 'cluster-ctl --cluster prod pin ls --peer peer1'
cluster-ctl login prod >&2
cluster-ctl peers ls >&2
cluster-ctl logout acme
cluster-ctl login | cut -d ' ' -f 1`)
	if want := "wrong token: 2\n600\n\"namespace\": \"acme\"\nno namespace: 1\npeer1\nlogged out of acme\nprod"; got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
