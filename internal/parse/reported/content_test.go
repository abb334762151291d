package reported

import (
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
		if _, _, err := api.ParsePath(text); err == nil && got[0] != text {
			t.Errorf("%q is first read as %q", text, got[0])
		}
	})
}
