package ignorerules

import (
	"fmt"
	"strings"
	"testing"
)

func mustParse(t *testing.T, texts ...string) *Rules {
	t.Helper()
	rules, err := Parse(texts...)
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

func TestRules(t *testing.T) {
	for _, c := range []struct{ rules, ignored, kept string }{
		{"*.log !keep.log #a", "a.log d/a.log", "d/keep.log alog #a"},
		{".* !.well-known", ".env .git/ .well-known/.env", ".well-known/ .well-known/a"},
		{".git/", ".git/ d/.git/", ".git"},
		{"/a d/b", "a d/b", "d/a e/d/b"},
		{"d/* !d/keep", "d/a", "d/ d/keep"},
		{"d/** !d/keep", "d/a d/e/ d/e/f", "d/ d/keep"},
		{"x^y z[^a]", "x^y zb", "xy za"},
		{"**/a d/**/*.key", "a d/e/a d/x.key d/e/x.key", "x.key"},
		{"* !*/ !*.html", "a d/a", "d/ d/a.html"},
		{"c++ lost+found ~$* a(1) x[!a]", "c++ lost+found/ ~$a a(1) xb", "c a1 xa"},
		{"key?.pem db[-_]dump x[_-.]y [^/]z", "key1.pem db-dump db_dump x_y az", "key.pem dbdump x.y d/az"},
		{"Icon[\r]", "Icon\r", "Icon/ Icon ]"},
	} {
		rules := mustParse(t, strings.ReplaceAll(c.rules, " ", "\n"))
		for want, paths := range map[bool]string{true: c.ignored, false: c.kept} {
			for at := range strings.SplitSeq(paths, " ") {
				if rules.Ignores(strings.CutSuffix(at, "/")) != want {
					t.Errorf("%q ignores %q: want %t", c.rules, at, want)
				}
			}
		}
		if warnings := rules.Warnings(); len(warnings) > 0 {
			t.Errorf("%q: %q", c.rules, warnings)
		}
	}
}

// Release 0.5 left out each of these entries, and Git does not.
func TestWhatOnlyAReleaseIgnored(t *testing.T) {
	for _, c := range []struct {
		rules, entry string
		ignored      bool
	}{
		{" key", "key", true}, {"key\t", "key", true}, {"key\u00a0", "key", true}, {"./key", "key", true}, {"d//key", "d/key", true},
		{"a\rkey\r", "key", true}, {"key\r\r\n", "key", true}, {"a\n\ufeffkey", "key", true}, {"*\n!key\n key", "key", true},
		{"caf\u00e9", "cafe\u0301", true}, {"cafe\u0301", "caf\u00e9", true}, {"caf[\u00e9\u00e8]", "caf\u00e9", true}, {"x[!a]", "x\u00e9", true},
		{`key\d`, "key1", true}, {"d/**.key", "d/e/a.key", true},
		{"*.pem\n!pub?.pem", "pub1.pem", false}, {"Icon\r\r\n", "Icon/", false},
	} {
		rules := mustParse(t, c.rules)
		below, isDir := strings.CutSuffix(c.entry, "/")
		rules.Ignores(below, isDir) // an add asks twice
		if got := rules.Ignores(below, isDir); got != c.ignored || len(rules.Warnings()) != 1 || !strings.HasPrefix(rules.Warnings()[0], fmt.Sprintf("%q", below)) {
			t.Errorf("%q ignores %q: %t, with the warnings %q", c.rules, c.entry, got, rules.Warnings())
		}
		if rules = mustParse(t, c.rules, "!"+c.entry); rules.Ignores(below, isDir) || len(rules.Warnings()) > 0 {
			t.Errorf("%q: a later rule does not include %q; %q", c.rules, c.entry, rules.Warnings())
		}
	}
}

func TestManyEntriesAreCounted(t *testing.T) {
	rules := mustParse(t, " *")
	for i := range maxNamed + 2 {
		rules.Ignores(fmt.Sprint(i), false)
	}
	if got := rules.Warnings(); len(got) != maxNamed+1 || !strings.Contains(got[maxNamed], " 2 more") {
		t.Errorf("got %q", got)
	}
}

func TestRulesThatCannotMatch(t *testing.T) {
	for _, rule := range []string{"a[", `a\`, "[[:word:]]", "cl\xe9"} {
		if _, err := Place([]Source{{Text: "# \xe9 [\n" + rule, File: "rules"}}); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("%q", rule)) {
			t.Errorf("%q: %v", rule, err)
		}
	}
	if _, err := Parse("*.log\n.\x00e\x00n\x00v\x00"); err == nil {
		t.Error("a rule in UTF-16 was accepted")
	}
}
