package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"unicode"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// hostile is a name that ends the line, returns the cursor, clears the screen, reverses the text
// direction and is invalid UTF-8.
const hostile = "a\n12D3 | forged\r\x1b[2J\u009b31m\u202egnp.exe\u2066\u200e\ufeff\x7f\U000e0041\xff\tz"

// printers returns every output function of cluster-ctl, with s in each untrusted field.
func printers(s string) map[string]func(io.Writer) {
	peer := mustPeer(fakePeers[0].id)
	id := newFakeCluster().id(0)
	id.PeerName, id.IPFS.Addresses = s, []multiaddr.Multiaddr{multiaddr.StringCast("/unix/" + strings.ToValidUTF8(strings.ReplaceAll(s, "\n", ""), ""))}
	failed := id
	failed.Error = s
	broken := id
	broken.IPFS.Error = s
	pin := api.Pin{PinOptions: api.PinOptions{Name: s}, Type: api.TypeData}
	refused := api.Errorf(api.CodeInvalid, "%s", s)
	return map[string]func(io.Writer){
		"peer":        func(w io.Writer) { show.ID(w, id) },
		"failed peer": func(w io.Writer) { show.ID(w, failed) },
		"broken node": func(w io.Writer) { show.ID(w, broken) },
		"pin":         func(w io.Writer) { show.Pin(w, pin) },
		"change":      func(w io.Writer) { show.Change(w, api.PinChange{Pin: &pin}) },
		"alert":       func(w io.Writer) { show.Alert(w, api.Alert{Name: s, Peer: peer, PeerName: s, Message: s}) },
		"status": func(w io.Writer) {
			show.Status(w, api.GlobalPinInfo{Name: s, PeerMap: map[string]api.PinInfoShort{s: {PeerName: s, Error: s}}})
		},
		"unnamed peer": func(w io.Writer) { show.Status(w, api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{s: {}}}) },
		"collection": func(w io.Writer) {
			show.GC(w, api.GlobalRepoGC{PeerMap: map[string]api.RepoGC{s: {PeerName: s, Error: s, Keys: []api.RepoGCKey{{Error: s}}}}})
		},
		"namespace":          func(w io.Writer) { show.Namespace(w, api.Namespace{Name: s}) },
		"pin of a namespace": func(w io.Writer) { show.PinWithNamespace(w, api.Pin{Namespace: s}) },
		"usage report": func(w io.Writer) {
			show.UsageReport(w, api.UsageReport{Namespace: s, Days: []api.DailyUsage{{Day: s}}})
		},
		"token": func(w io.Writer) { show.NewToken(w, api.Token{ID: s, Name: s, Namespace: s, Creator: s, Secret: s}) },
		"audit": func(w io.Writer) {
			show.AuditRecord(w, api.AuditRecord{Action: s, Namespace: s, Detail: s, User: s, From: s})
		},
		"added": func(w io.Writer) { (&addRun{}).text(w, api.AddedOutput{Name: s}) },
		"peer's error": func(w io.Writer) {
			(&program{Screen: show.Screen{Err: w}}).report(&api.Error{Code: api.CodeInvalid, Message: s})
		},
		"failure in JSON": func(w io.Writer) { (&program{Screen: show.Screen{Err: w, JSON: true}}).report(refused) },
		"line in JSON": func(w io.Writer) {
			data, _ := json.Marshal(pin)
			out := bufio.NewWriter(w)
			_ = (&bulkRun{program: &program{Screen: show.Screen{JSON: true}}}).show(client.BulkResult{JSON: data}, &show.Progress{}, out)
			_ = out.Flush()
		},
		"failed line": func(w io.Writer) {
			_ = (&bulkRun{program: &program{Screen: show.Screen{Err: w}}}).show(client.BulkResult{Err: refused}, &show.Progress{}, nil)
		},
		"JSON": func(w io.Writer) { _ = show.One(&show.Screen{Out: w, JSON: true}, pin, nil) },
	}
}

// Untrusted text cannot add lines or control the terminal.
func TestNothingRawOnATerminal(t *testing.T) {
	plain := printers("plain")
	for what, print := range printers(hostile) {
		var got, want bytes.Buffer
		print(&got)
		plain[what](&want)
		if strings.Count(got.String(), "\n") != strings.Count(want.String(), "\n") {
			t.Errorf("%s has other lines:\n%s", what, got.String())
		}
		for _, r := range got.String() {
			if r != '\n' && !unicode.IsPrint(r) || r == unicode.ReplacementChar && !strings.Contains(what, "JSON") {
				t.Errorf("%s: %U is printed as it is: %q", what, r, got.String())
			}
		}
		if !strings.Contains(want.String(), "plain") || strings.Contains(want.String(), `plain\`) {
			t.Errorf("%s: %s", what, want.String())
		}
	}
}

// Escaping does not change the meaning of JSON.
func TestJSONIsUnchangedForParsers(t *testing.T) {
	var out bytes.Buffer
	pin := api.Pin{PinOptions: api.PinOptions{Name: strings.ToValidUTF8(hostile, "�") + " naïve 日本 🙂 \\u202e"}}
	if err := show.JSON(&out, pin); err != nil {
		t.Fatal(err)
	}
	var got api.Pin
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got.Name != pin.Name {
		t.Errorf("%q, %v", got.Name, err)
	}
	if !strings.Contains(out.String(), "naïve 日本 🙂") {
		t.Error("what can be read is escaped: " + out.String())
	}
	if data := []byte(`{"a":"b"}`); &show.EscapeJSON(data)[0] != &data[0] {
		t.Error("copied for nothing")
	}
	if show.Name("naïve 日本 🙂") != "naïve 日本 🙂" || show.Name(`"a"`) != `"\"a\""` {
		t.Error("names that can be read stay as they are, but for those that look quoted")
	}
	if got := show.Sentences(errors.Join(errors.New("one"), errors.New("two\x1b")).Error()); got != "one\n  two\\x1b" {
		t.Errorf("%q", got)
	}
}
