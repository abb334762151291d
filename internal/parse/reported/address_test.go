package reported

import (
	"path"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

var expand = strings.NewReplacer("UPPER", "BAFKREIBM6JG3UX5QUMHCN2B3FLC3TYU6DMLB4XA7U5BF44YEGNRJHC4YEQ",
	"CID", "bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq", "V0", "QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG",
	"KEY", "k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8").Replace

// spellings lists addresses under their path; those under "" are refused.
var spellings = map[string][]string{
	"/ipfs/CID": {"CID", "/CID", "\ufeff CID\r\n", "ipfs://CID/", "ipfs://ipfs/CID", "dweb:/ipfs/CID", "https://CID.ipfs.dweb.link", "HTTP://UPPER.IPFS.LOCALHOST:8080/",
		"http://[::1]:8080/ipfs/CID?filename=a#b", "https%3A%2F%2Fgw.example%2Fipfs%2FCID", "localhost:8080/ipfs/CID",
		"CID.", "https://gw.example/ipfs/CID),", "**CID**", "- <URL:https://gw.example/ipfs/CID>!", "https://gw.example/\u200bipfs/\u00adCID\u00a0",
		"[https://bank.example](https://gw.example/ipfs/CID).", `[a](<https://gw.example/ipfs/CID> "title")`, "<https://gw.example/ipfs/CID|gw.example/ipfs/…>",
		"[the page|https://gw.example/ipfs/CID]", "the page <https://gw.example/ipfs/CID>", "gw.example/ipfs/CID<https://gw.example/ipfs/CID>", `<a href="https://gw.example/ipfs/CID?a&amp;b">x</a>`},
	"/ipfs/CID/a b_(1).html": {"![x](https://gw.example/ipfs/CID/a%20b_(1).html)",
		"https://eur01.safelinks.protection.outlook.com/?url=https%3A%2F%2Fgw.example%2Fipfs%2FCID%2Fa%2520b_(1).html&amp;data=05%7C02&reserved=0",
		"hxxps://www.google[.]com/url?sa=D&q=https://gw.example/ipfs/CID/a%2520b_(1).html&usg=x",
		"https://urldefense.proofpoint.com/v2/url?u=https-3A__gw.example_ipfs_CID_a-2520b-5F-281-29.html&d=Dw",
		"https://urldefense.com/v3/__https:/gw.example/ipfs/CID/a*20b_**A).html__;JSgx!!Bt8!7ZG$",
		"https://nam02.safelinks.protection.outlook.com/?url=https%3A%2F%2Furldefense.com%2Fv3%2F__https%3A%2F%2Fgw.example%2Fipfs%2FCID%2Fa*20b_(1).html__%3BJQ!!a%24"},
	"/ipns/shop.example/url": {"https://shop.example/url?q=https://gw.example/ipfs/CID&url=https://gw.example/ipfs/CID"},
	"/ipfs/V0/a b/ü.html": {"V0/a b/ü.html", "<hxxps[://]gw[.]example/ipfs/V0/a%20b/%C3%BC[.]html?x=/ipfs/CID>.", "“gw(dot)example/pre/fix/ipfs/V0//a%20b/ü.html”",
		"https://10.0.0.1/content/file/ipfs/V0/a%20b/ü.html", "'ipfs://V0/a%20b/ü.html#top'"},
	"/ipfs/CID/ipfs/V0":  {"https://CID.ipfs.gw.example/ipfs/V0", "CID/ipfs/V0", "https://gw.example/ipfs/CID/ipfs/V0"},
	"/ipfs/CID/100%.txt": {"/ipfs/CID/100%.txt", "ipfs://CID/100%25.txt"},
	"/ipfs/CID/#a?(1)":   {"https://gw.example/ipfs/CID/%23a%3F(1)"},
	"/ipns/KEY":          {"KEY", "ipns://KEY", "/ipns/KEY/", "https://KEY.ipns.dweb.link/"},
	"/ipns/my-shop.example/a": {"My-Shop.Example./a", "hXXp://bank.example@my-shop [.] example:81/a", "my--shop-example.ipns.gw.example/a",
		"http://my-shop.example.ipns.localhost/a", "https://gw.example/ipns/my-shop.example/a", "https://api.example/content/tar/ipns/my-shop.example/a"},
	"/ipns/a.example/@b.example":             {`https://a.example\@b.example`},
	"/ipns/xn--bcher-kva.example":            {"https://bücher.example"},
	"/ipns/docs.ipfs.tech/a/ipns/index.html": {"https://docs.ipfs.tech/a/ipns/index.html"},
	"": {"", "<>", "/", "https://", "word", "my-pin", "/a.example", "https://gw.example/ipfs/", "https://gw.example/ipfs/bafytruncated/a", "http://10.0.0.1/a",
		"/ipfs/CID/a/..", "https://a.example/b/%2e%2e", "abuse@a.example", "mailto:abuse@a.example", "ftp://a.example", "CID\nV0", "CID V0", "CID...", "https://gw.example/ipfs/CID…",
		"<https://a.example> <https://b.example>", "https://a.example <https://b.example>", "[a](https://a.example) [b](https://b.example)",
		"https://eur01.safelinks.protection.outlook.com/?data=1", "https://urldefense.com/v3/__https://gw.example/ipfs/CID/a",
		"https://a.example/?x https://b.example", "https://a.example/?" + strings.Repeat("x", maxBytes)},
}

func TestParse(t *testing.T) {
	for want, texts := range spellings {
		for _, text := range texts {
			if got, err := Parse(expand(text)); got != (Address{Path: api.Path(expand(want)), Site: got.Site}) || (api.CodeOf(err) == api.CodeInvalid) != (want == "") {
				t.Errorf("%.100q: %+v, %v; want %s", text, got, err, want)
			}
		}
	}
}

func TestFileNameIsNotTakenForAFragment(t *testing.T) {
	for _, text := range []string{expand("/ipfs/CID/#notes"), expand("/ipns/KEY/?")} {
		if got, _ := Parse(text); got != (Address{Path: api.Path(text)}) || got.Cid().Defined() || got.Name() != "" {
			t.Errorf("%s: %+v", text, got)
		}
	}
}

func TestGatewayURLMayBeAPageOfASite(t *testing.T) {
	for text, want := range map[string]string{
		"https://a.example/ipfs/CID/":    "/ipns/a.example/ipfs/CID",
		"a.example:81/b/ipns/KEY":        "/ipns/a.example/b/ipns/KEY",
		"https://CID.ipfs.a.example/b":   "/ipns/CID.ipfs.a.example/b",
		"https://a.example/b":            "",
		"http://10.0.0.1/ipfs/CID":       "",
		"http://localhost:8080/ipfs/CID": "",
		"ipfs://CID":                     "",
	} {
		if got, err := Parse(expand(text)); err != nil || string(got.Site) != expand(want) || want != "" && got.Cid().Defined() {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
	if _, err := Parse("https://a.example/ipfs/intro.html"); err == nil || !strings.Contains(err.Error(), `"/ipns/a.example/ipfs/intro.html"`) {
		t.Errorf("the error does not say how to name the page: %v", err)
	}
}

func TestDownloadLink(t *testing.T) {
	key := api.TokenPrefix + "12_34"
	if got, err := Parse("hxxp://10.0.0.1/api/download/a.zip?key=" + key + "&utm=%"); got != (Address{LinkKey: key}) {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := Parse("a.example/download/a.zip?key=1"); got.Path != "/ipns/a.example/download/a.zip" {
		t.Errorf("a page of a site: %+v, %v", got, err)
	}
}

func TestRuleCidIsPermanent(t *testing.T) {
	if got := RuleCid("/ipns/a.example").String(); got != "bafkreiblwpp3bzgrqaax3kke7byftrwanswkowaqp4f3zcvy6isyu5mkau" {
		t.Error(got)
	}
}

func FuzzParse(f *testing.F) {
	for _, texts := range spellings {
		for _, text := range texts {
			f.Add(expand(text))
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text)
		if err != nil || got.LinkKey != "" {
			return
		}
		if _, err := api.ParseContentPath(string(got.Path)); err != nil || path.Clean(string(got.Path)) != string(got.Path) {
			t.Errorf("%q: %q is not a clean content path: %v", text, got.Path, err)
		}
	})
}
