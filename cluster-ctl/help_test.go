package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

func TestEveryCommandHasAGroup(t *testing.T) {
	refdoc.Groups(t, (&program{}).app(), commandGroups)
}

func TestSuggestedCommandsExist(t *testing.T) {
	const page = "../docs/reference/cli.md"
	app := (&program{}).app()
	refdoc.Suggestions(t, page, app, suggestions)
	for _, way := range otherWays {
		refdoc.QuotedCommands(t, page, app, way.pointer+" 'cluster-ctl "+strings.Join(way.commands, "' 'cluster-ctl ")+"'")
	}
}

func TestSuggestionsRunNothing(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("request for %s", r.URL) }))
	defer server.Close()
	check := func(line string, code int, want string) {
		t.Helper()
		var out, errOut strings.Builder
		p := &program{Screen: show.Screen{Out: &out, Err: &errOut}}
		got := p.run(t.Context(), strings.Fields("cluster-ctl --host "+server.URL+" "+line))
		if got != code || out.Len() > 0 || !strings.Contains(errOut.String(), want) {
			t.Errorf("%s: exit %d, want %d and %q: %s%s", line, got, code, want, &out, &errOut)
		}
	}
	for _, suggestion := range suggestions {
		for typed := range strings.SplitSeq(suggestion.Typed, ", ") {
			check(typed+" x", exitUnknownCommand, suggestion.Advice)
		}
	}
	for line, want := range map[string]string{
		"aws s3 rm --recursive s3://b/k": "pin rm CID", "restic -r repo snapshots": "backup ls", "ipfs add -r x": "add", "ipfs pin ls": "pin ls",
		"ipfs repo gc": "ipfs gc", "pin list": "pin ls", "token delete x": "token revoke", "backup schedule remove": "backup schedule rm",
		"staus": "status", "peer list": "peers ls", "PIN LS": "pin ls", "drain": "peers drain", "health alert": "health alerts",
		"upload report.pdf": "add PATH", "pni ls": "pin ls",
	} {
		check(line, exitUnknownCommand, "'cluster-ctl "+want+"'")
	}
	for _, a := range flagAdvice {
		check(a.Command+" --"+a.Flag, exitLocalError, a.Advice)
	}
	check("backup ls --json", exitLocalError, "--enc json")
	check("xyzzy", exitUnknownCommand, `"xyzzy"; 'cluster-ctl --help' lists the commands`)
	check("help rm", exitLocalError, "'cluster-ctl pin rm CID'")
	check("pin list --help", exitLocalError, "'cluster-ctl pin ls'")
	check("debug bundel", exitLocalError, "'cluster-ctl debug bundle'")
	check("ls", exitLocalError, "'cluster-ctl pin ls'")
}

func TestCommandsOfTheManualExist(t *testing.T) {
	refdoc.ManualCommands(t, "../docs", (&program{}).app())
}
