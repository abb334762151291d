package main

import (
	"strings"
	"testing"
)

func TestIgnoreRules(t *testing.T) {
	for _, c := range []struct{ rules, ignored, kept string }{
		{"*.log !keep.log #a", "a.log d/a.log", "d/keep.log alog #a"},
		{".* !.well-known", ".env .git/ .well-known/.env", ".well-known/ .well-known/a"},
		{"caf\u00e9 the\u0301", "cafe\u0301 caf\u00e9 th\u00e9", "cafe the"},
		{".git/", ".git/ d/.git/", ".git"},
		{"/a d/b ./c", "a d/b c", "d/a e/d/b"},
		{"d/* !d/keep", "d/a", "d/ d/keep"},
		{"d/** !d/keep", "d/a d/e/ d/e/f", "d/ d/keep"},
		{"x^y z[^a]", "x^y zb", "xy za"},
		{"**/a d/**/*.key", "a d/e/a d/x.key d/e/x.key", "x.key"},
		{"* !*/ !*.html", "a d/a", "d/ d/a.html"},
		{"c++ lost+found ~$* a(1) x[!a]", "c++ lost+found/ ~$a a(1) xb", "c a1 xa"},
	} {
		rules, err := parseIgnoreList(strings.Fields(c.rules))
		if err != nil {
			t.Fatal(err)
		}
		for want, paths := range map[bool]string{true: c.ignored, false: c.kept} {
			for at := range strings.FieldsSeq(paths) {
				if rules.ignores(strings.CutSuffix(at, "/")) != want {
					t.Errorf("%s ignores %s: want %t", c.rules, at, want)
				}
			}
		}
	}
}

func TestIgnoreRuleAppendedAsUTF16(t *testing.T) {
	if _, err := parseIgnoreList([]string{"*.log", ".\x00e\x00n\x00v\x00"}); err == nil {
		t.Error("a rule that can match nothing was accepted")
	}
}
