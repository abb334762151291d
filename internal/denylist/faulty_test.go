package denylist

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
)

func TestAlertNamesFaultyLines(t *testing.T) {
	l, err := Open([]string{"testdata/typed.deny"}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for line := 1; line <= 3; line++ {
		if alerts := fmt.Sprint(l.Conditions()); !strings.Contains(alerts, fmt.Sprint("typed.deny:", line)) {
			t.Errorf("line %d is not in %s", line, alerts)
		}
	}
}

func TestTypedRules(t *testing.T) {
	root := "/ipfs/" + file(cid.DagProtobuf, "dir").String()
	for _, c := range []struct {
		rule, path     string
		status, alerts int
	}{
		{"/My Film.mp4", "/My Film.mp4", 410, 1},
		{"/My  Film: 2 gateway_status:451", "/My  Film: 2", 451, 1},
		{"/Track #1.mp3", "/Track #1.mp3", 410, 1},
		{"/a by court order", "/a", 410, 1},
		{"/caf\xe9", "/caf\u00e9", 0, 1},
		{"/caf%E9", "/caf\xe9", 410, 0},
		{"/pozna%F1", "/pozna\u00f1", 0, 0},
		{"/caf\ufffd", "/caf\u00e9", 0, 1},
		{"/a # caf\xe9", "/a", 410, 0},
		{"/cafe\u0301", "/caf\u00e9", 410, 0},
		{"/\u00e9/e\u0301*", "/e\u0301/\u00e9.txt", 410, 0},
		{"/cafe*", "/caf\u00e9", 0, 0},
		{"/*\n!" + root + "/e\u0301", "/e\u0301", 0, 0},
		{"/*\n!" + root + "/\u00e9", "/e\u0301", 410, 0},
		{"/a\n/ipns/caf\u00e9.example", "/a", 410, 1},
		{" remark", "", 410, 1},
		{"/a?download=true", "/a", 0, 1},
		{"/My%20Film.mp4 reason:dmca # by court order", "/My Film.mp4", 410, 0},
	} {
		l, _ := open(t, root+c.rule)
		if got, alerts := status(l.Path(root+c.path)), l.Conditions(); got != c.status || len(alerts) != c.alerts {
			t.Errorf("%+v: status %d, alerts %v", c, got, alerts)
		}
	}
}

func TestTree(t *testing.T) {
	expand := strings.NewReplacer("D", "/ipfs/"+file(cid.DagProtobuf, "dir").String()).Replace
	for list, paths := range map[string]map[string]int{
		"D/ab/c":      {"D": 410, "D/ab/": 410, "D/ab/c": 410, "D/a": 0, "D/ab/d": 0},
		"D/\u00e9/c":  {"D/e\u0301": 410, "D/e": 0},
		"D/a\n!D/a":   {"D": 0},
		"D/*\n!D":     {"D": 410},
		"D/*\n!D/ok*": {"D": 410, "D/ok": 0},
		"D/a/*\n!D/a": {"D": 410, "D/a": 410, "D/b": 0},
	} {
		l, _ := open(t, expand(list))
		for path, want := range paths {
			if got := status(l.Tree(expand(path))); got != want {
				t.Errorf("list %q, %s: %d, want %d", list, path, got, want)
			}
		}
	}
}
