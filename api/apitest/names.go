package apitest

import (
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multibase"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	v0 = "QmWATWQ7fVPP2EFGu71UkfnqhYXDYH566qy47CnJDgvs8u"
	v1 = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"
)

// Name is a test case for parsing a reference to content. Exactly one of Cid, Path and Err is set.
type Name struct {
	Text string
	Cid  string   // expected CID, if Text needs no resolution
	Path api.Path // expected path to resolve
	Err  string   // substring of the expected error
}

var long = strings.Repeat("a", 50_000)

// Names returns valid, unusual and invalid test cases.
func Names() []Name { return slices.Concat(cidNames(), pathNames(), invalidNames()) }

func cidNames() []Name {
	slashed, slashedText := "", ""
	for i := byte(0); !strings.Contains(slashedText, "/"); i++ {
		hash, _ := cid.V1Builder{Codec: cid.Raw, MhType: 0x12}.Sum([]byte{i}) // sha2-256 cannot fail
		slashed, slashedText = hash.String(), inBase(hash.String(), multibase.Base64)
	}
	return []Name{
		{Text: v1, Cid: v1},
		{Text: v0, Cid: v0},
		{Text: "bafkqabtimvwgy3yk", Cid: "bafkqabtimvwgy3yk"}, // inline CID
		{Text: inBase(v1, multibase.Base58BTC), Cid: v1},
		{Text: slashedText, Cid: slashed},
		{Text: "/ipfs/" + slashedText, Cid: slashed},
		{Text: v1 + "/", Cid: v1},
		{Text: "/ipfs/" + v0, Cid: v0},
		{Text: "/ipfs/" + v0 + "//", Cid: v0},
		{Text: "//ipfs//" + v0, Cid: v0},
		{Text: "/ipld/" + v1, Cid: v1},
		{Text: "/ipfs/" + v1 + "/../" + v0, Cid: v0},
		{Text: "ipfs://" + v1, Cid: v1},
		{Text: "IPFS://" + v0 + "/", Cid: v0},
		{Text: "ipfs:" + v1, Cid: v1},
		{Text: "/" + v1, Cid: v1},
	}
}

func pathNames() []Name {
	return []Name{
		{Text: "/" + v0 + "/a", Path: "/ipfs/" + v0 + "/a"},
		{Text: v0 + "/a/b", Path: "/ipfs/" + v0 + "/a/b"},
		{Text: "/ipfs/" + inBase(v1, multibase.Base58BTC) + "/a", Path: "/ipfs/" + v1 + "/a"},
		{Text: "/ipfs/" + v1 + "//a/./c/../b/", Path: "/ipfs/" + v1 + "/a/b"},
		{Text: "/ipfs/" + v1 + "/ a b ", Path: "/ipfs/" + v1 + "/ a b "},
		{Text: "/ipfs/" + v1 + "/a%20b%2Fc%", Path: "/ipfs/" + v1 + "/a%20b%2Fc%"},
		{Text: "/ipfs/" + v1 + "/ü?x=y#z&{}\n\x1b\"", Path: "/ipfs/" + v1 + "/ü?x=y#z&{}\n\x1b\""},
		{Text: "/ipfs/" + v1 + "/" + long, Path: api.Path("/ipfs/" + v1 + "/" + long)},
		{Text: "/ipld/" + v1 + "/Links/0", Path: "/ipld/" + v1 + "/Links/0"},
		{Text: "ipfs://" + v1 + "/a%20b", Path: "/ipfs/" + v1 + "/a%20b"},
		{Text: "/ipns/example.com", Path: "/ipns/example.com"},
		{Text: "/ipns/example.com/" + v1 + "/", Path: "/ipns/example.com/" + v1},
		{Text: "ipns://example.com/a", Path: "/ipns/example.com/a"},
	}
}

func invalidNames() []Name {
	const neither = "is neither a CID nor a path that begins with /ipfs/, /ipns/ or /ipld/"
	return []Name{
		{Text: "nonsense", Err: `"nonsense" is not a CID`},
		{Text: "example.com", Err: `"example.com" is not a CID`},
		{Text: " " + v1, Err: `" ` + v1 + `" is not a CID`},
		{Text: v1 + " ", Err: `" is not a CID`},
		{Text: v1[:len(v1)-2], Err: "is not a CID"},
		{Text: strings.ToUpper(v0), Err: "case-sensitive"},
		{Text: "ipfs://" + strings.ToLower(v0) + "/a", Err: "case-sensitive"},
		{Text: "Qm", Err: `"Qm" is not a CID`},
		{Text: "é\x00\xff", Err: `is not a CID`},
		{Text: "z" + long, Err: `"… is not a CID: too long (50001 characters)`},
		{Text: "/ipfs/nonsense/a", Err: `"nonsense" is not a CID`},
		{Text: "ipfs/" + v1, Err: `"ipfs" is not a CID`},
		{Text: "%2Fipfs%2F" + v1, Err: "is not a CID"},
		{Text: "/", Err: `"/" ` + neither},
		{Text: "..", Err: `".." is not a CID`},
		{Text: "/ipfs", Err: neither},
		{Text: "/ipfs/", Err: neither},
		{Text: "/ipns/", Err: neither},
		{Text: "ipns:", Err: neither},
		{Text: "/ipfs/" + v1 + "/../..", Err: neither},
		{Text: "/home/me/file", Err: `"/home/me/file" ` + neither},
		{Text: strings.Repeat("/..", 10_000), Err: neither},
	}
}

func inBase(id string, base multibase.Encoding) string {
	text, _ := cid.MustParse(id).StringOfBase(base) // a version 1 CID supports every base
	return text
}

// Found is the CID to which CheckNames resolves every path.
var Found = api.NewCid(cid.MustParse("bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi"))

// Edge pins text through the API under test, resolving paths with resolve. It returns the CID that
// reached the cluster, or the error shown to the user.
type Edge func(text string, resolve func(api.Path) (api.Cid, error)) (api.Cid, error)

// CheckNames checks that an API interprets every case of Names as expected.
func CheckNames(t *testing.T, pin Edge) {
	t.Helper()
	for _, name := range Names() {
		var resolved api.Path
		got, err := pin(name.Text, func(path api.Path) (api.Cid, error) { resolved = path; return Found, nil })
		want := name.Cid
		if name.Path != "" {
			want = Found.String()
		}
		shown := name.Text[:min(len(name.Text), 100)]
		message := ""
		if err != nil {
			message = err.Error()
		}
		switch {
		case !strings.Contains(message, name.Err):
			t.Errorf("%q: error %v, want %q", shown, err, name.Err)
		case len(message) > 1000:
			t.Errorf("%q: the error has %d bytes", shown, len(message))
		case name.Err == "" && err != nil:
			t.Errorf("%q: %v", shown, err)
		case got.String() != want || resolved != name.Path:
			t.Errorf("%q: pinned %q, looked up %q, want %q, %q", shown, got, resolved, want, name.Path)
		}
	}
}
