package pinlist_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
)

const (
	cidA = "QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG"
	cidB = "bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi"
)

// expand replaces $A and $B by CIDs.
func expand(text string) string { return strings.NewReplacer("$A", cidA, "$B", cidB).Replace(text) }

// read returns a line of text for each record, for the error that ends the input, and for each warning.
func read(in io.Reader) []string {
	var out []string
	list := pinlist.NewReader(in, pinlist.Options{Now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)})
	for {
		record, err := list.Next()
		if err != nil {
			if !errors.Is(err, io.EOF) {
				out = append(out, "fatal: "+err.Error())
			}
			for _, warning := range list.Warnings() {
				out = append(out, "warning: "+warning)
			}
			return out
		}
		line, err := record.BulkLine()
		if err != nil {
			out = append(out, fmt.Sprintf("%d error: %v", record.Line, err))
			continue
		}
		text, _ := line.AppendJSON(nil)
		out = append(out, fmt.Sprintf("%d %s", record.Line, text))
	}
}

// lists maps an input to the beginnings of the lines that read returns for it.
var lists = map[string][]string{
	`{"cid":"https://ipfs.io/ipfs/$A/a%20b","name":"a"}`: {`1 {"path":"/ipfs/$A/a b","name":"a"}`},

	`{"id":1,"name":"a"}`: {"1 error: an object needs exactly one key for its CID"},
	`[{"id":"1","name":"a.png","cid":"$A","size":8},{"id":"2","cid":"$B"}]`: {`1 {"cid":"$A","name":"a.png"}`, `1 {"cid":"$B"}`, `warning: the key "id"`, `warning: the key "size"`},
	`{"ipfs_pin_hash":"$A","fileName":"a","type":"image/png","replication":"2","expires":null}`: {
		`1 {"cid":"$A","name":"a","replication_factor_min":2,"replication_factor_max":2}`, `warning: the key "type"`},
	`{"path":"a.png","cid":{"/":"$A"},"size":1,"protect":true}`:              {`1 {"cid":"$A","protect":true}`, `warning: the key "path"`, `warning: the key "size"`},
	`{"cid":"$A","replication_factor_min":"2","replication_factor_max":3.0}`: {`1 {"cid":"$A","replication_factor_min":2,"replication_factor_max":3}`},
	`{"cid":"$A","replication":2.5}`:                                         {`1 error: key "replication": "2.5" is not an integer`},
	`{"cid":"$A","cid":"$B","id":1}`:                                         {"1 error: "},
	`{"cid":"$A","type":"claim","claim":{}}`:                                 {"1 error: the line is a claim"},
	"cid,replication\n$A,2.0\n$B,2.000\n":                                    {`2 {"cid":"$A","replication_factor_min":2,`, `3 error: column "replication"`},

	"":                                     {"warning: the list has no pins"},
	"# keep\n$A\n\n  $B  # why\n$A\t# why": {`2 {"cid":"$A"}`, `4 {"cid":"$B"}`, `5 {"cid":"$A"}`},
	"$A\n\ufeff$B\n":                       {`1 {"cid":"$A"}`, `2 {"cid":"$B"}`},
	"/ipfs/$A/a b, c.txt\nipfs://$B\n":     {`1 {"path":"/ipfs/$A/a b, c.txt"}`, `2 {"cid":"$B"}`},
	"CID\n$A\n{\"cid\":\"$B\"}\n":          {`2 {"cid":"$A"}`, `3 {"cid":"$B"}`},
	"nonsense\n$A\n$A $B\n$A,$B\n$A | a | PIN\na,b,$A\n": {`1 error: "nonsense" is not a CID`, `2 {"cid":"$A"}`, "3 error: text follows", "4 error: the line has two CIDs",
		"5 error: this is the text output", "6 error: the line does not begin"},
	"https://ipfs.io/ipfs/$A?filename=x\nhttps://$B.ipfs.dweb.link/\nhttps://gw.ipfs.io/ipfs/$A/a%20b,c\nhttps://my--site-example.ipns.dweb.link\nhttps://example.com/$A\nhttps://ipfs.io/ipfs/$A,a": {
		`1 {"cid":"$A"}`, `2 {"cid":"$B"}`, `3 {"path":"/ipfs/$A/a b,c"}`, `4 {"path":"/ipns/my-site.example"}`, "5 error: not a gateway URL", `6 {"cid":"$A","name":"a"}`},

	"$A\tAnnual report, 2\n$B;b\n\"$A\",\"a,\nb\"\n$B,a,b\n\"$B\"\n": {`1 {"cid":"$A","name":"Annual report, 2"}`, `2 {"cid":"$B","name":"b"}`, `3 {"cid":"$A","name":"a,\nb"}`, "5 error: the row has 3 cells", `6 {"cid":"$B"}`},
	"cid,name\n$A,5\" disk\n,\n# off\n$B, \"a \"\"b\"\"\"\ncid,name\n$A\n$B,a,b\nQmbad,hash\n": {`2 {"cid":"$A","name":"5\" disk"}`, `5 {"cid":"$B","name":"a \"b\""}`, `7 {"cid":"$A"}`,
		"8 error: the row has 3 cells", `9 error: "Qmbad" is not a CID`},
	"sep=;\nPins, by hash;;\n;;\n\"Name\";\" CID \";Size\n{a};$A;1,5\n#1;$B;2\nTotal;;3\n": {`5 {"cid":"$A","name":"{a}"}`, "6 error: the line begins with #", "7 error: the row has no CID",
		"warning: the lines above the header in line 4", `warning: these columns are ignored: "Size"`},
	"name\tipfs_pin_hash\ttype\n\t$A\tdirect\nb\t$B\tindirect\n": {`2 {"cid":"$A","mode":"direct"}`, "warning: indirect"},
	"#,cid,expire_at,replication,meta-Year,max_size,protect\n1,$A,2031-01-31,2,2024,\"1,5 kB\",FALSE\n2,$B,01/02/2031\n": {
		`2 {"cid":"$A","replication_factor_min":2,"replication_factor_max":2,"expire_at":"2031-01-31T00:00:00Z","metadata":{"Year":"2024"},"max_size":1500}`,
		`3 error: column "expire_at": "01/02/2031" is ambiguous`, "warning: these columns"},
	"cid,name\n$A,\"open\n$B,b\n": {`2 error: a quoted cell does not end properly; write a quote inside it as ""; the lines up to 3`},
	"cid,ipfs_hash\n$A,$B\n":      {`fatal: line 1: both "cid" and "ipfs_hash"`},
	"cid,name,Name\n$A,a,b\n":     {`fatal: line 1: the column "Name" sets the same pin option`},

	"$A recursive\n$B direct a, b\n$B indirect\n":                                                         {`1 {"cid":"$A","mode":"recursive"}`, `2 {"cid":"$B","name":"a, b","mode":"direct"}`, "warning: indirect"},
	"{ \"Keys\": {\"$A\":{\"Type\":\"direct\",\"Name\":\"a\"},\n\"$B\": {\n\"Type\":\"recursive\"}\n}\n}": {`1 {"cid":"$A","name":"a","mode":"direct"}`, `2 {"cid":"$B","mode":"recursive"}`},
	`{"Keys":{"$A":{"Type":"direct"}`:                                                                     {`1 {"cid":"$A","mode":"direct"}`, "1 error: the JSON list is not closed"},
	`{"Cid":"$A","Type":"recursive","Name":"a"}`:                                                          {`1 {"cid":"$A","name":"a","mode":"recursive"}`},

	"{\n \"results\": [],\n \"count\": 0\n}\n$A":             {`5 {"cid":"$A"}`},
	"{\"count\":2,\"rows\":[\n {\"ipfs_pin_hash\":\"$A\"}]}": {`2 {"cid":"$A"}`, "2 error: the listing has 2 pins"},

	"[\"$A\",\n {\n  \"cid\": \"$B\"\n }\n]\n":                                      {`1 {"cid":"$A"}`, `2 {"cid":"$B"}`},
	"{\"cid\":\"$A\"\n$B\n{\"cid\":\"\n$A":                                          {"1 error: the line is not a valid JSON pin object", `2 {"cid":"$B"}`, "3 error: the line is not a valid JSON pin object", `4 {"cid":"$A"}`},
	"{\"cid\":\"$A\"}\n{\"end\":true}\n":                                            {`1 {"cid":"$A"}`},
	"{\"cid\":\"$A\",\"export_begins\":true}\n":                                     {`1 {"cid":"$A"}`, "2 error: the export has no end marker"},
	"{\"cid\":\"$A\",\"export_begins\":true}\n{\"cid\":\"$B\",\"export_ends\":2}\n": {`1 {"cid":"$A"}`, `2 {"cid":"$B"}`},
	"{\"cid\":\"$A\",\"export_begins\":true}\n{\"cid\":\"$B\",\"export_ends\":3}\n": {`1 {"cid":"$A"}`, "2 error: the export had 3 pins", `2 {"cid":"$B"}`},
}

func check(t *testing.T, name string, got, want []string) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(got, want string) bool { return strings.HasPrefix(got, expand(want)) }) {
		t.Errorf("%.200q:\ngot  %s\nwant %s", name, strings.Join(got, "\n     "), strings.Join(want, "\n     "))
	}
}

func gzipped(t *testing.T, text string) string {
	t.Helper()
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	if _, err := io.WriteString(w, text); errors.Join(err, w.Close()) != nil {
		t.Fatal("cannot compress")
	}
	return out.String()
}

func TestFormats(t *testing.T) {
	for text, want := range lists {
		clean := expand(text)
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(clean)
		if err != nil {
			t.Fatal(err)
		}
		for _, saved := range []string{clean, "\ufeff" + clean, strings.ReplaceAll(clean, "\n", "\r"), strings.ReplaceAll(clean, "\n", "\r\n"), wide, gzipped(t, clean)} {
			if check(t, saved, read(strings.NewReader(saved)), want); t.Failed() {
				break
			}
		}
	}
}

func TestOtherEncodingsAreRefused(t *testing.T) {
	const refusal = "fatal: line 2: the text is not UTF-8; save the file as UTF-8"
	for _, text := range []string{"$A\n$B,Poznań\n$A\n", "$A\n{\"cid\":\"$B\",\"name\":\"Poznań\"}", "$A\n/ipfs/$B/Poznań"} {
		polish, err := charmap.Windows1250.NewEncoder().String(expand(text))
		if err != nil {
			t.Fatal(err)
		}
		for _, saved := range []string{polish, "\ufeff" + polish, gzipped(t, polish)} {
			check(t, saved, read(strings.NewReader(saved)), []string{`1 {"cid":"$A"}`, refusal})
		}
	}
	unmarked, err := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().String(cidA)
	if err != nil {
		t.Fatal(err)
	}
	check(t, unmarked, read(strings.NewReader(unmarked)), []string{"fatal: unsupported file format: the file is binary, or UTF-16 without a byte order mark"})
}

// The beginning of a path is another pin, which 'pin rm' must not get.
func TestInterruptedLineIsDropped(t *testing.T) {
	in := io.MultiReader(strings.NewReader(expand("$B\n/ipfs/$A")), iotest.ErrReader(io.ErrUnexpectedEOF))
	check(t, "interrupted", read(in), []string{`1 {"cid":"$B"}`, "fatal: the compressed file is corrupt or truncated at line 2"})
}

func TestLongEntries(t *testing.T) {
	long := strings.Repeat("x", 2<<20)
	check(t, "long", read(strings.NewReader(expand(long+"\n{\"name\":\""+long+"\"}\n$A,\"\n"+long+"\n$B\n"))),
		[]string{"1 error: the entry has more than", "2 error: the entry has more than", "3 error: the entry has more than", `5 {"cid":"$B"}`})
}

// A record is returned as soon as its line is complete.
func TestDoesNotWaitForMoreInput(t *testing.T) {
	for _, text := range []string{"$A\n", "{\"cid\":\"$A\"}\n", "cid,name\n$A,a\n", `{"Keys":{"$A":{"Type":"direct"}`} {
		synctest.Test(t, func(t *testing.T) {
			in, out := io.Pipe()
			defer in.Close()
			go func() { _, _ = io.WriteString(out, expand(text)) }()
			if record, err := pinlist.NewReader(in, pinlist.Options{}).Next(); err != nil || record.Err != nil {
				t.Errorf("%q: %v, %v", text, record.Err, err)
			}
		})
	}
}

// The result does not depend on how the input arrives.
func FuzzReader(f *testing.F) {
	for text := range lists {
		f.Add(expand(text))
	}
	f.Add("{\"a\":\"\\\\\"} {\"b\":[{}]}x\n{]}{\"a\":\"\\\n{")
	f.Fuzz(func(t *testing.T, text string) {
		whole, pieces := read(strings.NewReader(text)), read(iotest.OneByteReader(strings.NewReader(text)))
		if !slices.Equal(whole, pieces) {
			t.Errorf("at once:\n%s\nbyte by byte:\n%s", strings.Join(whole, "\n"), strings.Join(pieces, "\n"))
		}
	})
}
