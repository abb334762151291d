package pinlist_test

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
)

const (
	pinataRow = `{"id":"1","ipfs_pin_hash":"$A","size":7,"date_pinned":"2024-04-05T11:19:51.122Z","date_unpinned":null,` +
		`"metadata":{"name":"a","keyvalues":{"k":"v","n":1}},"regions":[{"regionId":"FRA1"}],"mime_type":"image/png"}`
	pinStatus = `{"requestid":"x","status":"pinned","created":"2024-01-01T00:00:00Z",` +
		`"pin":{"cid":"$A","name":"a","origins":[],"meta":{"k":"v","n":"1"}},"delegates":[],"info":{}}`
	namedA      = `1 {"cid":"$A","name":"a"}`
	describedA  = `1 {"cid":"$A","name":"a","metadata":{"k":"v","n":"1"}}`
	pageWarning = "warning: the file may be only one page"
)

// readAll is read without the warnings about keys and columns.
func readAll(text string) []string {
	return slices.DeleteFunc(read(strings.NewReader(expand(text))), func(line string) bool { return strings.Contains(line, " ignored") })
}

func TestListsOfOtherServices(t *testing.T) {
	for name, test := range map[string]struct {
		text string
		want []string
	}{
		"Storacha": {`{"root":"$A","shards":[]}` + "\n" + `{"root":{"/":"$B"},"shards":[{"/":"$A"}],"insertedAt":"2024-01-01T00:00:00Z"}`,
			[]string{`1 {"cid":"$A"}`, `2 {"cid":"$B"}`}},
		"Storacha page": {`{"size":1,"cursor":"c","results":[{"root":{"/":"$A"}}]}`, []string{`1 {"cid":"$A"}`, pageWarning}},
		"web3.storage":  {`[{"_id":"3","type":"Car","name":"a","cid":"$A","dagSize":8,"pins":[{"status":"Pinned"}],"parts":["$B"]}]`, []string{namedA}},
		"NFT.Storage": {`{"ok":true,"value":[{"cid":"$A","type":"directory","files":[{"name":"f"}],"pin":{"cid":"$A","name":"a","size":1,"status":"pinned"},"deals":[]}]}`,
			[]string{namedA, pageWarning}},
		"Pinata row":               {pinataRow, []string{describedA}},
		"Pinata page":              {`{"count":1,"rows":[` + pinataRow + `]}`, []string{describedA}},
		"Pinata without keyvalues": {`{"ipfs_pin_hash":"$A","metadata":{"name":"a","keyvalues":null}}`, []string{namedA}},
		"Pinata unpinned": {`{"ipfs_pin_hash":"$A","date_unpinned":"2024-01-01T00:00:00Z"}` + "\n$B",
			[]string{`2 {"cid":"$B"}`, "warning: entries with a date_unpinned"}},
		"Pinata unpinned in CSV": {"ipfs_pin_hash,date_unpinned\n$A,2024-01-01\n$B,\n$B,null\n",
			[]string{`3 {"cid":"$B"}`, `4 {"cid":"$B"}`, "warning: entries with a date_unpinned"}},
		"Pinata files": {`{"data":{"files":[{"id":"1","name":"a","cid":"$A","keyvalues":{"k":"v","n":1}}],"next_page_token":"t"}}`,
			[]string{describedA, pageWarning}},
		"keyvalues beside our keys": {`{"cid":"$A","name":"a","metadata":{"keyvalues":{"k":"v","n":1}}}`, []string{describedA}},
		"keyvalues and two names": {`{"cid":"$A","fileName":"a","metadata":{"name":"b","keyvalues":{"list":[1]}}}`,
			[]string{`1 {"cid":"$A","name":"a","metadata":{"list":"[1]","name":"b"}}`}},
		"our metadata named keyvalues": {`{"cid":"$A","id":1,"metadata":{"keyvalues":"x"}}`, []string{`1 {"cid":"$A","metadata":{"keyvalues":"x"}}`}},
		"keyvalues that we refuse":     {`{"cid":"$A","name":"a","keyvalues":{"k":"` + strings.Repeat("x", 20<<10) + `"}}`, []string{"1 error: the metadata has"}},
		"Lighthouse": {"{\"data\": {\n \"fileList\": [\n  {\"fileName\": \"a\", \"cid\": \"$A\", \"encryption\": false},\n  {\"cid\": \"x\"}\n ],\n \"totalFiles\": 2}}",
			[]string{`3 {"cid":"$A","name":"a"}`, `4 error: "x" is not a CID`}},
		"Pinning Service API": {`{"count":1,"results":[` + pinStatus + `]}`, []string{describedA}},
		"one of its pins":     {`{"cid":"$A","name":"a","meta":{"k":"v","n":"1"}}`, []string{describedA}},
		"all of its pages":    {`{"count":2,"results":[` + pinStatus + `]}{"count":1,"results":[` + pinStatus + `]}`, []string{describedA, describedA}},
		"one of its pages":    {`{"count":2,"results":[` + pinStatus + `]}`, []string{describedA, "1 error: the listing has 2 pins, but its pages in this file have 1"}},
		"not a page":          {`{"size":1,"files":[{"cid":"$B"}],"name":"a","cid":"$A"}`, []string{namedA}},
		"ipfs pin remote ls":  {"$A\tpinned\ta\n$B\tqueued\t\n$B\tpinned\n", []string{namedA, `2 {"cid":"$B"}`, `3 {"cid":"$B","name":"pinned"}`}},
		"the same in JSON":    {`{"Status":"pinned","Cid":"$A","Name":"a"}`, []string{namedA}},
		"IPFS Cluster": {`{"replication_factor_min":0,"name":"a","shard_size":0,"user_allocations":null,"expire_at":"0001-01-01T00:00:00Z","metadata":null,` +
			`"pin_update":null,"origins":[],"cid":{"/":"$A"},"type":"pin","allocations":[],"max_depth":-1,"reference":null}`, []string{namedA}},
		"ipfs add":    {"added $A a\nadded $B b, c.txt", []string{namedA, `2 {"cid":"$B","name":"b, c.txt"}`}},
		"ipfs add -r": {"added $B a/b/c\nadded $B a/b\nadded $A a\n", []string{`3 {"cid":"$A","name":"a"}`, "warning: added files below a directory"}},
		"ipfs add -w": {"added $B a\nadded $A \n", []string{`1 {"cid":"$B","name":"a"}`, `2 {"cid":"$A"}`}},
		"interrupted ipfs add": {"added $A a\nadded $B b/c",
			[]string{namedA, `2 error: the line of the added directory "b" is missing`, "warning: added files below a directory"}},
		"cids":             {"{\"cids\": [\n\"$A\",\n {\"cid\":\"$B\"},\n\"x\"]}", []string{`2 {"cid":"$A"}`, `3 {"cid":"$B"}`, `4 error: "x" is not a CID`}},
		"cids after a key": {`{"id":1,"cids":["$A"]}{"cids":"$B"}`, []string{`1 {"cid":"$A"}`, `1 {"cid":"$B"}`}},
		"name first": {"a,$A\nlink;$B\n\"b, c\",$A\nd e\tipfs://$B\n",
			[]string{namedA, `2 {"cid":"$B","name":"link"}`, `3 {"cid":"$A","name":"b, c"}`, `4 {"cid":"$B","name":"d e"}`}},
		"name with # first": {"#1 Ape,$A\n# old,$A\n#$A,a\nLogo,$B",
			[]string{`4 {"cid":"$B","name":"Logo"}`, "warning: line 1 begins with #"}},
		"list items": {"1. $A\n2) $B\n- $A,a\n{{$B}}\nCID: $A", []string{`1 {"cid":"$A"}`, `2 {"cid":"$B"}`, `3 {"cid":"$A","name":"a"}`, `4 {"cid":"$B"}`, `5 {"cid":"$A"}`}},
		"titles with a CID": {"Parent,$B\nRoot CID: $B\n- $B\nadded $B b\ncid,name\n$A,a",
			[]string{`6 {"cid":"$A","name":"a"}`, "warning: the lines above the header"}},
		"empty origins": {strings.Replace(pinStatus, `"origins":[]`, `"origins":{}`, 1) + strings.Replace(pinStatus, `"origins":[]`, `"origins":null`, 1) +
			`{"cid":"$A","name":"a","origins":{ },"metadata":[]}`, []string{describedA, describedA, namedA}},
		"comma in a query": {"https://gw.example/ipfs/$A?filename=a,b\nhttps://gw.example/ipfs/$A?filename=a;b,hash # why\nhttps://gw.example/ipfs/$A?filename=a,b\tc\n" +
			"https://gw.example/ipfs/$A?filename=a,b c\n\"https://gw.example/ipfs/$A?filename=a\",b",
			[]string{`1 {"cid":"$A"}`, `2 {"cid":"$A"}`, `3 {"cid":"$A","name":"c"}`, `4 {"cid":"$A","name":"b c"}`, `5 {"cid":"$A","name":"b"}`, "warning: a comma or semicolon"}},
		"Blockfrost": {`[{"ipfs_hash":"$A","name":"a","state":"pinned"},{"ipfs_hash":"$B","state":"unpinned"},{"cid":"$B","name":"unpinned"}]`,
			[]string{namedA, `1 {"cid":"$B","name":"unpinned"}`, `warning: entries whose state is "unpinned"`}},
		"unpinned in CSV": {"CID,Status\n$A,Unpinned\n$B,pinned\n",
			[]string{`3 {"cid":"$B"}`, `warning: the column "Status" is only used`, `warning: entries whose status is "unpinned"`}},
		"in a code block": {"```json\n{\"root\":\"$A\"}\n```", []string{`2 {"cid":"$A"}`}},
		"links from mail": {"<https://ipfs.io/ipfs/$A>\n[report](https://$B.ipfs.dweb.link/a%20b)\n- hxxps://ipfs[.]io/ipfs/$A.\n\u200b$B\u00a0\nhttps://ipfs.io/ipfs/$A/a.\n" +
			"https://ipfs.io/ipfs/$A/a/..\nreport.pdf",
			[]string{`1 {"cid":"$A"}`, `2 {"path":"/ipfs/$B/a b"}`, `3 {"cid":"$A"}`, `4 {"cid":"$B"}`, `5 {"path":"/ipfs/$A/a."}`, "6 error: ", "7 error: "}},
	} {
		check(t, name, readAll(test.text), test.want)
	}
}

func TestLargePage(t *testing.T) {
	const rows = 6000
	got := readAll(`{"count":6000,"rows":[` + strings.Repeat(pinataRow+",", rows-1) + pinataRow + "]}")
	if len(got) != rows || got[rows-1] != expand(describedA) {
		t.Errorf("%d records, the first of which is %s", len(got), got[0])
	}
}

func TestPartAcceptsOnePage(t *testing.T) {
	list := pinlist.NewReader(strings.NewReader(expand(`{"count":2,"results":[`+pinStatus+`]}`)), pinlist.Options{Part: true})
	record, err := list.Next()
	if _, end := list.Next(); err != nil || record.Err != nil || end != io.EOF {
		t.Error(err, record.Err, end)
	}
}

func TestUnpinnedEntriesCanBeRemoved(t *testing.T) {
	list := pinlist.NewReader(strings.NewReader(expand("CID,Status\n$A,unpinned\n")), pinlist.Options{Unpinning: true})
	if _, err := list.Next(); err != nil {
		t.Error(err)
	}
}

func TestURLWithAnotherCidInItsQuery(t *testing.T) {
	if got, want := readAll("https://gateway.example/ipfs/$A?from=$B"), expand(`1 {"cid":"$A"}`); !slices.Equal(got, []string{want}) {
		t.Errorf("got %q, want %s", got, want)
	}
}
