package show

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

const testCid = "bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi"

func terminal(out *strings.Builder, width int) *Screen {
	return &Screen{Out: out, Err: out, Terminal: true, Columns: func() int { return width }, ErrColumns: func() int { return width }}
}

func nameListing() Listing[string] {
	return Listing[string]{Empty: "nothing", Columns: []Column[string]{
		{Name: "NAME", Fit: Wrapped, Cell: func(name string) string { return name }},
		{Name: "CID", Fit: OwnLine, Cell: func(string) string { return testCid }},
		{Name: "BYTES", Right: true, Cell: func(name string) string { return strconv.Itoa(len(name)) }},
		{Name: "ADDED", Fit: Optional, Cell: func(string) string { return "2030-01-31" }},
	}}
}

func TestTableLayout(t *testing.T) {
	for width, want := range map[int]string{
		100: "NAME              CID                                                          BYTES  ADDED\n" +
			"日本語 の 名前🙂  " + testCid + "     24  2030-01-31\n" +
			"-                 " + testCid + "      0  2030-01-31\n",
		80: "NAME              BYTES  ADDED\n日本語 の 名前🙂     24  2030-01-31\n  " + testCid + "\n-                     0  2030-01-31\n  " + testCid + "\n",
		20: "NAME           BYTES\n日本語 の         24\n名前🙂\n  " + testCid + "\n-                  0\n  " + testCid + "\n",
	} {
		var out strings.Builder
		if err := List(terminal(&out, width), Values("日本語 の 名前🙂", ""), nameListing()); err != nil || out.String() != want {
			t.Errorf("width %d: %v\n%s", width, err, out.String())
		}
	}
}

// A long listing is printed before it ends, and what was read before an error is not lost.
func TestTableStreams(t *testing.T) {
	var out strings.Builder
	broken := errors.New("broken")
	err := List(terminal(&out, 80), func(yield func(string, error) bool) {
		for range tableBatch {
			yield("a", nil)
		}
		if n := strings.Count(out.String(), testCid); n != tableBatch {
			t.Errorf("%d rows were printed", n)
		}
		_ = yield(strings.Repeat("b", 100_000), nil) && yield("", broken) // needs a wider BYTES column
	}, nameListing())
	if text := out.String(); !errors.Is(err, broken) || strings.Count(text, "NAME") != 2 || !strings.Contains(text, "100000") || strings.Contains(text, "nothing") {
		t.Errorf("%v, %d headers", err, strings.Count(text, "NAME"))
	}
}

// FuzzTerminalText checks that no name or alert is cut off, exceeds the width or controls the terminal.
func FuzzTerminalText(f *testing.F) {
	for _, seed := range []string{"", " ", "a  b ", strings.Repeat("語", 90), strings.Repeat("long/path-", 30), "a\x1b[2J\n\u202e\xff",
		strings.Repeat("> - a | b 'cluster-ctl peers rm x' ", 9), "'cluster-", strings.Repeat("e\u0301🇩🇪", 60)} {
		f.Add(seed, uint8(0))
	}
	f.Fuzz(func(t *testing.T, text string, extra uint8) {
		var out strings.Builder
		width, squeeze := 80+int(extra), strings.NewReplacer(" ", "", "\n", "", "|", "").Replace
		check := func(wantTail string, longWords bool) {
			for line := range strings.Lines(out.String()) {
				line = strings.TrimSuffix(line, "\n")
				oneWord := !strings.Contains(strings.TrimLeft(line, " >-"), " ")
				if !printable(line) || cells(line) > width && !(longWords && oneWord) {
					t.Errorf("width %d: %q", width, line)
				}
			}
			if !strings.HasSuffix(squeeze(out.String()), squeeze(wantTail)) {
				t.Errorf("%q is incomplete in\n%s", wantTail, out.String())
			}
			out.Reset()
		}
		listing := nameListing()
		listing.Columns = listing.Columns[:1]
		_ = List(terminal(&out, width), Values(text), listing)
		check(Sentence(text), false)
		_ = List(terminal(&out, width), Values(api.Alert{PeerName: text, Name: "ping", Message: text}), AlertListing())
		check(Sentence(text), true)
	})
}

func TestWrap(t *testing.T) {
	for text, want := range map[string]string{
		"short\n": "short\n",
		"    > one two three four five six seven":   "    > one two three four five\n      six seven",
		"to remove it run 'cluster-ctl peers rm'":   "to remove it run\n  'cluster-ctl peers rm'",
		"first field | the second field is | third": "first field\n  the second field is | third",
		"added " + testCid + " name":                "added\n  " + testCid + "\n  name",
	} {
		if got := Wrap(text, 30); got != want {
			t.Errorf("%q, not %q", got, want)
		}
	}
}

func TestLiveMessage(t *testing.T) {
	var out strings.Builder
	live := terminal(&out, 10).Live()
	live.Set("first", []string{"日本語日本語"})
	live.Set("second", nil)
	live.Clear()
	live.Clear()
	if want := "first\n  日本語…\n\r\x1b[2A\x1b[Jsecond\n\r\x1b[1A\x1b[J"; out.String() != want {
		t.Errorf("%q, not %q", out.String(), want)
	}
	out.Reset()
	if (&Screen{Err: &out}).Live().Set("piped", nil); out.Len() > 0 {
		t.Errorf("without a terminal: %q", out.String())
	}
}

func TestShortIDsAreUnique(t *testing.T) {
	a, b := api.ID{ID: "0123456789abcdefghij-1"}, api.ID{ID: "0123456789abcdefghij-2"}
	if n := uniquePrefixLength([]api.ID{a, b}); n <= shortIDLength || a.ID.String()[:n] == b.ID.String()[:n] {
		t.Errorf("%d characters of %s and %s", n, a.ID, b.ID)
	}
}
