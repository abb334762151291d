package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// codedPin returns an export of a pin with one stripe that is being converted, and the holders of its shards.
func codedPin(t *testing.T) (_ string, holders []string) {
	var text strings.Builder
	stripe, pins, out := &api.Stripe{Erasure: "2+1"}, make([]api.Pin, 4), backup.NewWriter(&text)
	for n := range pins {
		if err := pins[n].UnmarshalJSON([]byte(plainLine(t, n+1))); err != nil {
			t.Fatal(err)
		}
		if n > 0 {
			pins[n].ShardOf, pins[n].Stripe, pins[n].Allocations = "P", stripe, []peer.ID{test.RandPeerIDFatal(t)}
			stripe.Shards, holders = append(stripe.Shards, pins[n].Cid), append(holders, pins[n].Allocations[0].String())
		}
	}
	pins[0].Sharding = &api.Sharding{State: api.ShardsStored, Layout: "P", ShardSize: api.MinShardSize, Shards: 3, Erasure: "2+1",
		Next: &api.NextLayout{Layout: "N"}}
	if err := errors.Join(out.Write(pins[0]), out.Write(pins[1]), out.Write(pins[2]), out.Write(pins[3]), out.End()); err != nil {
		t.Fatal(err)
	}
	return text.String(), holders
}

func TestImportedStripesWaitForTheirHolders(t *testing.T) {
	p := newStoppedPeer(t)
	text, holders := codedPin(t)
	for want, bad := range map[string]string{
		"a shard needs":                strings.Replace(text, "coded-shard", "shard", 1),
		"cannot have the erasure code": strings.ReplaceAll(text, "2+1", "2+2"),
	} {
		if _, err := p.tryImport(bad); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	p.mustImport(text, "3 peers that are not members", "--replication-min", "2", "--replication-max", "2")
	export := p.export()
	for _, want := range append(holders, `"state":"building"`) {
		if strings.Count(export, want) != 1 || strings.Count(export, `"type":"coded-shard"`) != 3 || strings.Contains(export, `"next"`) {
			t.Fatalf("want %s, three shards and no next layout in:\n%s", want, export)
		}
	}
	p.mustImport(export, "3 shards: 0 stored", "--replace")
	mustRun(t, "state", "check", "--dir", p.dir)
}

func TestImportNeverWidensTheAllowedCodesSilently(t *testing.T) {
	p := newStoppedPeer(t)
	line := func(codes string) string { return withFields(namespaceLine("a"), `"erasure_allowed":"`+codes+`"`) }
	want := func(codes string, n int) {
		t.Helper()
		if export := p.export(); strings.Count(export, `"erasure_allowed":"`+codes+`"`) != n {
			t.Errorf("want %d namespaces with the codes %s in:\n%s", n, codes, export)
		}
	}
	p.mustImport(line("none")+`{"type":"namespace","namespace":"default","erasure_allowed":"none"}`+"\n", "created 1 namespaces", "--part")
	p.mustImport(withFields(namespaceLine("a"), `"erasure":"2+1"`), "restored the settings", "--part")
	want("none", 2)
	p.mustImport(line("8+3,4+2"), "are none, and were 4+2,8+3", "--part", "--revert", "settings")
	want("4+2,8+3", 1)
}

func TestImportKeepsCodesWithoutStripes(t *testing.T) {
	p := newStoppedPeer(t)
	text, _ := codedPin(t)
	const code = `"erasure":"2+1"`
	text = strings.SplitAfter(text, "\n")[0] + withFields(plainLine(t, 5), code) +
		withFields(namespaceLine("a"), code+`,"erasure_min_size":70000`) + `{"type":"namespace","namespace":"default",` + code + "}\n"
	p.mustImport(text, "needs 3 peers, but the cluster has 1", "--part")
	p.wantForms(0, 2, 0)
	if export := p.export(); strings.Count(export, code) != 4 || !strings.Contains(export, `"erasure_min_size":70000`) {
		t.Errorf("want two pins and two namespaces with the code in:\n%s", export)
	}
}
