package reported

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestReadings(t *testing.T) {
	const request = "CID.0123456789abcdef"
	for text, want := range map[string]string{
		"CID": "CID", "<V0>,": "V0", "/ipld/CID/a": "/ipld/CID/a", "/ipns/My.Example": "/ipns/My.Example", "/ipfs/CID/#a": "/ipfs/CID/#a",
		" " + request + ".":                     request,
		"ipfs://CID/a%20b?x":                    "ipfs://CID/a%20b?x | /ipfs/CID/a b",
		"CID/a\r":                               "CID/a\r | /ipfs/CID/a",
		"https://gw.example/ipfs/CID/a_(1)":     "/ipfs/CID/a_(1)",
		"https://gw.example/ipfs/CID/a/../b":    "/ipfs/CID/b",
		"https://gw.example/ipfs/CID/a\u200db.": "/ipfs/CID/a\u200db. | /ipfs/CID/a\u200db | /ipfs/CID/ab",
		"https://gw.example/ipfs/CID/...":       "/ipfs/CID/...",
		"https://KEY.ipns.gw.example/a?b":       "/ipns/KEY/a",

		"": "", "report.pdf": "", "https://shop.example/a": "", "https://gw.example/ipfs/CID/a/..": "", "<CID/a/..>": "",
		"https://gw.example/ipfs/CID/?cid=bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi": "",
		"[bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi](https://gw.example/ipfs/CID)":   "",
		"[CID](https://gw.example/ipfs/CID)":                        "/ipfs/CID",
		"https://a.example/download/a?key=" + api.TokenPrefix + "1": "",
	} {
		got, err := Readings(expand(text))
		if strings.Join(got, " | ") != expand(want) || (api.CodeOf(err) == api.CodeInvalid) != (want == "") {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	if api.RequestKey(expand(request)) == nil {
		t.Errorf("%s is not a requestid", request)
	}
}

func TestPathIsNeverReadAsItsParent(t *testing.T) {
	for _, directory := range []string{"/ipfs/CID/", "/ipfs/CID/docs/", "CID/docs/", "/ipns/KEY/", "/ipns/shop.example/docs/"} {
		for _, name := range []string{"#draft", "?", "!", ")", "?a=b", "a#b/c", "%2F", "%2e", "%20", "[.]", "\u200b!", "#a/../b"} {
			path := expand(directory + name)
			_, clean, _ := api.ParsePath(path)
			for _, text := range []string{path, "<" + path + ">", "- " + path} {
				readings, _ := Readings(text)
				for _, spelling := range Spellings(text) {
					if address, err := Parse(spelling); err == nil {
						readings = append(readings, string(address.Path))
					}
				}
				for _, reading := range readings {
					if id, got, _ := api.ParsePath(reading); id.Defined() || strings.Count(string(got), "/") < strings.Count(string(clean), "/") {
						t.Errorf("%q is read as %q", text, reading)
					}
				}
			}
		}
	}
}

func TestLinksFromMailAndTickets(t *testing.T) {
	const link = "https://gw.example/ipfs/CID"
	for want, texts := range map[string][]string{
		"/ipfs/CID": {link + " [gw.example]", "https://urldefense.com/v3/__" + link + "__;!!Bt8$ [gw[.]example].", "https://CID.ipfs.gw.example [gw.example]",
			expand(link)[:50] + "\r\n" + expand(link)[50:], "> <" + expand(link)[:50] + "\n> " + expand(link)[50:] + ">", "https://gw.example/ipfs/\n  CID",
			expand("CID")[:30] + "\n" + expand("CID")[30:], "https://a.safelinks.protection.outlook.com/?url=https%3A%2F%2Fgw.example%2Fip\nfs%2FCID&data=1",
			"{{CID}}", "Cid: CID", "Root cid:\tCID", "12. CID", "1) " + link, `"https:\/\/gw.example\/ipfs\/CID"`, `\/ipfs\/CID`,
			"&lt;" + link + "&gt;.", "&quot;CID&quot;", "%3C" + link + "%3E", link + "%20", link + "%3E.", link + "%c2%a0", link + "&gt;",
			"/ui/#/pins/CID", "http://10.0.0.1:9094/ui/pins/CID?namespace=a", "https://admin.example/ui/#/pins/CID", "#/explore/CID",
			"https://webui.ipfs.io/#/explore/ipfs/CID", "http://127.0.0.1:5001/ipfs/V0/#/explore/CID", "localhost:5001/webui/#/ipfs/CID"},
		"/ipfs/CID/a b.html": {link + "/a%20b.html [gw.example]", link + "/a%20\nb.html", link + "/a%20b.html%3E", "https://webui.ipfs.io/#/ipfs/CID/a%20b.html"},
		"/ipfs/CID/docs":     {link + "/docs/#draft", link + "/docs/?", "ipfs://CID/docs/?a=b"},
		"": {link + " [shop.example]", link + "\n" + link, link + "/\nV0", link + "/\n<V0>", link + "?a\nshop.example", link + "/\n/ipfs/V0", link + "/a\nsee this", "see\nshop.example",
			"https://a.safelinks.protection.outlook.com/?url=" + link + "&data=1\nhttps://shop.example", "{{CID}} {{V0}}", "Cid: CID V0",
			"/ui/pins/CID/files?path=a", "/ui/pins/CID?path=a", "#/explore/CID?V0"},
	} {
		for _, text := range texts {
			text = expand(text)
			spellings := Spellings(text)
			if got, err := Parse(spellings[len(spellings)-1]); string(got.Path) != expand(want) {
				t.Errorf("Parse(%q): %+v, %v", text, got, err)
			}
			var last api.Path
			readings, err := Readings(text)
			if err == nil {
				last, _ = api.ParseContentPath(readings[len(readings)-1])
			}
			if string(last) != expand(want) {
				t.Errorf("Readings(%q): %q, %v", text, readings, err)
			}
		}
	}
}

// Otherwise a reported site could have another customer's content denied in its place.
func TestSiteCannotPoseAsAViewer(t *testing.T) {
	for text, want := range map[string]Address{
		"https://shop.example/#/explore/CID":     {Path: "/ipfs/CID", Site: "/ipns/shop.example"},
		"https://shop.example/ui/pins/CID":       {Path: "/ipfs/CID", Site: "/ipns/shop.example/ui/pins/CID"},
		"https://webui.ipfs.io/#/explore/CID":    {Path: "/ipfs/CID"},
		"http://10.0.0.1/ipfs/V0/#/explore/CID":  {Path: "/ipfs/V0"},
		"http://CID.ipfs.localhost/#/explore/V0": {Path: "/ipfs/CID", Site: "/ipns/CID.ipfs.localhost"},
		"ipns://shop.example/#/explore/CID":      {Path: "/ipns/shop.example"},
		"V0/ui/pins/CID":                         {Path: "/ipfs/V0/ui/pins/CID"},
	} {
		if got, err := Parse(expand(text)); string(got.Path) != expand(string(want.Path)) || string(got.Site) != expand(string(want.Site)) {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
}

func TestNestedWrappersTakeLittleTime(t *testing.T) {
	for _, wrapper := range []string{"a/<%s>", "%s [google.com]", "%s\na.example"} {
		text := "https://a.example"
		for range 30 {
			text = fmt.Sprintf(wrapper, "https://google.com/url?q="+strings.NewReplacer("%", "%25", " ", "%20", "\n", "%0A", "<", "%3C", ">", "%3E").Replace(text))
		}
		if got, err := Readings(text); err == nil {
			t.Errorf("%q: %q", wrapper, got)
		}
	}
}

func FuzzReadings(f *testing.F) {
	for _, texts := range spellings {
		for _, text := range texts {
			f.Add(expand(text))
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Readings(text)
		if (err == nil) == (len(got) == 0) || slices.ContainsFunc(got, func(s string) bool { _, _, err := api.ParsePath(s); return err != nil }) {
			t.Errorf("%q: %q, %v", text, got, err)
		}
		if !schemePrefix.MatchString(text) && slices.ContainsFunc(got, func(s string) bool { return pathDepth(s) < pathDepth(text) }) {
			t.Errorf("%q is read as a directory above it: %q", text, got)
		}
		if _, _, err := api.ParsePath(text); err == nil && got[0] != text {
			t.Errorf("%q is first read as %q", text, got[0])
		}
	})
}
