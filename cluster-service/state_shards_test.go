package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func shardLine(t *testing.T, n int, layout string) string {
	return withFields(plainLine(t, n), fmt.Sprintf(`"type":"shard","shard_of":%q`, layout))
}

func withFields(line, fields string) string {
	return strings.TrimSuffix(line, "}\n") + "," + fields + "}\n"
}

func withLayout(line, layout string, shards int) string {
	return withFields(line, fmt.Sprintf(`"sharding":{"state":"sharded","layout":%q,"shard_size":65536,"shards":%d}`, layout, shards))
}

// shardedPins has a plain pin, one with claims of which the first is direct, and one in a trash.
func shardedPins(t *testing.T) string {
	trashed := strings.Replace(claimLine(t, "a", 3, ""), `"creator"`, `"trashed":{"at":"2021-01-01T00:00:00Z","until":"2121-01-01T00:00:00Z"},"creator"`, 1)
	return namespaceLine("a") + shardLine(t, 10, "P") + shardLine(t, 11, "P") + shardLine(t, 12, "C") + shardLine(t, 13, "T") +
		withLayout(plainLine(t, 1), "P", 2) + withLayout(trashed, "T", 1) +
		withLayout(withFields(claimLine(t, "default", 2, "k"), `"mode":"direct"`), "C", 1) + withLayout(claimLine(t, "a", 2, ""), "C", 1)
}

// wantForms checks the number of lines of each kind in an export.
func (p stoppedPeer) wantForms(sharded, building, shards int, flags ...string) {
	p.t.Helper()
	export := p.export(flags...)
	for text, want := range map[string]int{`"state":"sharded"`: sharded, `"state":"building"`: building, `"type":"shard"`: shards} {
		if strings.Count(export, text) != want {
			p.t.Fatalf("want %d lines with %s in:\n%s", want, text, export)
		}
	}
}

func TestShardedPinsAreRebuiltOnANewPeer(t *testing.T) {
	first, second := newStoppedPeer(t), newStoppedPeer(t)
	first.mustImport(shardedPins(t)+shardLine(t, 14, "unused"), "4 shards: 4 stored")
	first.wantForms(0, 4, 4) // until a leader has checked the shards
	first.wantForms(0, 2, 0, "--namespace", "a")
	first.wantForms(0, 2, 0, "--namespace", "default")
	export := first.export()
	second.mustImport(export, "4 shards: 4 stored")
	second.mustImport(export, "4 shards: 0 stored", "--replace")
	mustRun(t, "recover", "--dir", second.dir, "--force-new-cluster", "--yes")
	if again := second.export(); !slices.Equal(withoutHolders(t, again), withoutHolders(t, export)) {
		t.Errorf("exported\n%s\nafter importing\n%s", again, export)
	}
	if _, err := second.tryImport(withLayout(plainLine(t, 5), "P", 1) + shardLine(t, 15, "P")); !strings.Contains(fmt.Sprint(err), "another pin") {
		t.Errorf("a layout that is taken: %v", err)
	}
	mustRun(t, "state", "check", "--dir", second.dir)
}

func TestImportWithoutAllShardsBuildsNewOnes(t *testing.T) {
	p := newStoppedPeer(t)
	p.mustImport(shardedPins(t), "2 stored", "--namespace", "a")
	p.wantForms(0, 2, 0)
	p.mustImport(plainLine(t, 1)+withLayout(plainLine(t, 4), "X", 2)+shardLine(t, 14, "X")+withFields(plainLine(t, 5), `"shard":true`), "lacks shards of 1 pins")
	p.wantForms(0, 4, 0)
	p.mustImport(shardedPins(t), "4 shards: 0 stored") // existing pins keep their form
	p.wantForms(0, 5, 0)
}

func TestImportKeepsAnUnfinishedConversion(t *testing.T) {
	root := strings.Replace(withLayout(plainLine(t, 1), "P", 1), `"shards":1`, `"shards":1,"next":{"layout":"N","shard_size":65536,"erasure":"2+2"}`, 1)
	p := newStoppedPeer(t)
	p.mustImport(root+shardLine(t, 10, "P"), "1 stored")
	if exported := p.export(); !strings.Contains(exported, `"form":"2+2"`) {
		t.Errorf("no claim asks for the code: %s", exported)
	}
}

func TestImportChecksShardsFirst(t *testing.T) {
	p, root := newStoppedPeer(t), withLayout(plainLine(t, 1), "P", 2)
	for want, text := range map[string]string{
		"duplicate of line 2":    root + shardLine(t, 2, "P") + shardLine(t, 2, "P"),
		"has the layout of":      root + withLayout(plainLine(t, 2), "P", 2),
		"invalid layout ID":      shardLine(t, 2, "P "),
		"a shard needs":          shardLine(t, 2, ""),
		"a shard cannot have":    withFields(shardLine(t, 2, "P"), `"namespace":"a"`),
		"unknown sharding state": strings.Replace(root, "sharded", "coded", 1),
		"at least 65536":         strings.Replace(root, "65536", "1", 1),
	} {
		if _, err := p.tryImport(text); !strings.Contains(fmt.Sprint(err), want) || !strings.Contains(err.Error(), "nothing was changed") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if _, err := p.tryImport(root, "--set", "cluster.hold_version=true"); !strings.Contains(fmt.Sprint(err), "sharded pins need command version 16") {
		t.Errorf("at an earlier version: %v", err)
	}
}
