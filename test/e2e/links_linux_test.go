//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/security"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// linkShell defines "answers STATUS URL", which waits until three requests in a row, without
// credentials, get that status.
const linkShell = `link() { cluster-ctl download-link create "$@"; }
	refused() { local want=$1; shift; (! "$@" 2>&1) | grep -e "$want"; }
	answers() {
		for _ in $(seq 100); do
			got=$(for _ in 1 2 3; do curl -q -s -o /dev/null -w '%{http_code}' "$2" || true; done)
			[ "$got" != "$1$1$1" ] || return 0
			sleep 0.2
		done
		echo "$2: $got, want $1"; return 1
	}
	`

// A customer finds a pin by size and shares it through nginx, until each thing that ends a link.
func TestDownloadLinks(t *testing.T) {
	t.Parallel()
	d := deploy(t, "CLUSTER_HTTP_ACCESS_LOG=true", "CLUSTER_LOG_LEVEL=debug")
	root := d.Alice.Shell(`mkdir -p site/sub; echo '<script>document.title="ran"</script>' >'site/sub/ä #%2F?.html'; seq 200000 >site/big
		echo first | cluster-ctl add -Q --name first - >first; cluster-ctl add -r -Q --name site site
		seq 99 | cluster-ctl add -Q --name last - >last`)
	url := d.Alice.Shell(linkShell + `link --name site big`)
	_, secret, _ := strings.Cut(url, "key=")
	sh := linkShell + `root=` + root + `; url='` + url + `'; id=` + strings.Split(secret, "_")[1] + "\n"
	d.Alice.Shell(sh + `link --expiry 2s $root >brief
		for _ in 1 2 3; do curl -q -fsSO "$url&filename=x&format=car&namespace=bob"; cmp big site/big; done
		[ "$(curl -q -fsS -r 2-2 "$url")" = 2 ]
		curl -q -fsSI "$url" >head; grep -i "content-length: $(wc -c <big)" head; grep 'attachment; filename=big' head; grep sandbox head
		curl -q -fsS "$(link $root/sub)" | tar t >listed; grep html listed; [ $(wc -l <listed) = 2 ]
		link --format car $root | grep '/site.car?'
		answers 404 "${url/\/big/\/sub}"
		refused 403 curl -q -fsS -d text "$CLUSTER_URL/upload/${url#*key=}"
		refused 'format tar' link --format file $root
		refused 'not safe' link --filename ../x $root
		refused '7 days' link --expiry 8d $root
		refused 'fixed content' link /ipns/site.test
		cluster-ctl download-link ls | grep "$id alice .*/big"
		cluster-ctl audit --cid $root | grep "download_link_create.*$id /ipfs/$root/big"
		cluster-ctl usage --gb-months | grep 'total: .* GB-months'
		cluster-ctl usage --gb-months --csv | grep byte_hours,gb_months
		curl -fsS "$CLUSTER_URL/namespaces/alice/usage" | grep '"gb_months"'
		[ "$(cluster-ctl pin ls --sort size --reverse --limit 1 | grep -c $(cat first))" = 1 ]`)
	d.Bob.Shell(sh + `refused 'does not pin' link $root
		refused 'no download link' cluster-ctl download-link revoke $id
		[ -z "$(cluster-ctl download-link ls; curl -fsS "$CLUSTER_URL/sorted-pins?order=newest" 2>&1)" ]`)
	t.Run("browser", func(t *testing.T) { shareInBrowser(t, d) })

	d.Admin.Shell(sh + `refused 'does not pin' link $root
		token=$(curl -fsS -X POST "$CLUSTER_URL/tokens?namespace=alice&scope=read&expire-in=1h" | grep -o 'hf_[^"]*')
		child=$(cluster-ctl --token $token download-link create --expiry 2d $root 2>warning); grep 'expires with your token' warning
		answers 200 "$child"; cluster-ctl token revoke ${token:3:16}; answers 403 "$child"
		own=$(curl -fsS -X POST "$CLUSTER_URL/download-links?namespace=alice&content=$(cat ../alice/last)" | grep -o 'https://[^"]*')
		cluster-ctl namespace suspend alice --reason unpaid; answers 403 "$url"; answers 403 "$own"
		cluster-ctl namespace resume alice; answers 200 "$own"
		cluster-ctl deny add --reason complaint $(cat ../alice/last); answers 410 "$own"
		cluster-ctl pin add $root`)
	d.Peers[2].Kill()
	d.Alice.Shell(sh + `answers 200 "$url"; answers 403 "$(cat brief)"
		cluster-ctl pin rm $root; answers 404 "$url"
		cluster-ctl download-link revoke $id; answers 403 "$url"`)
	if strings.Contains(d.AccessLog()+d.Balancer.Log()+d.Peers[0].Log()+d.Peers[1].Log()+d.Peers[2].Log()+d.Alice.Shell(`cluster-ctl audit`), secret) {
		t.Error("a log has the secret of a link")
	}
}

func shareInBrowser(t *testing.T, d *fixture.Deployment) {
	b := startBrowser(t, findChromium(t), "https://"+tunnelToBalancer(t, d))
	callInTab(b, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
	for _, token := range []string{d.Admin.Token, d.Alice.Token} {
		b.open("/cluster/ui/login", 200)
		b.fill("[name=token]", token)
		b.follow("#login-token", 200)
		b.open("/cluster/ui/pins?order=largest&status=pinned", 200)
		b.waitText("#results td.lead", "site\nlast\nfirst")
		b.open("/cluster/ui/pins", 200)
		b.waitText("#results td.lead", "last\nsite\nfirst")
		for _, step := range [][2]string{{"created", "first\nsite\nlast"}, {"created", "last\nsite\nfirst"},
			{"size", "site\nlast\nfirst"}, {"size", "first\nlast\nsite"}} {
			b.follow("#by-"+step[0], 200)
			b.waitText("#results td.lead", step[1])
		}
	}
	b.inspect("pins-sorted")
	b.follow("#results tr:last-child td.lead a", 200)
	b.follow("#download-link", 200)
	b.fill("[name=path]", "sub/ä #%2F?.html")
	b.follow("#create button", 200)
	b.inspect("pin-links")
	evaluateInTab[string](b, `document.querySelector("#download-link").href = document.querySelector("#secret code").textContent`)
	if page := b.download("#download-link", "ä #%2F_.html"); !strings.Contains(string(page), "<script>") {
		t.Errorf("saved %q", page)
	}
	b.waitText("h1", "site") // the page was saved, not opened
	row := "#link-" + strings.Split(strings.Split(b.text("#secret code"), "key=")[1], "_")[1]
	if b.follow(row+" button", 200); b.count(row) != 0 {
		t.Error("the revoked link is listed")
	}
}
