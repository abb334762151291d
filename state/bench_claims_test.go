package state_test

import (
	"flag"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

var benchClaims = flag.Int("claims", 100_000, "claims of BenchmarkNamespaces")

// BenchmarkNamespaces fills 1,000 namespaces, half of the claims in one of them, and measures the reads
// of the others, each in turn. The design target is -claims 1000000.
func BenchmarkNamespaces(b *testing.B) {
	const namespaces = 1000
	name := func(n int) string { return fmt.Sprint("customer-", n%namespaces) }
	dir := b.TempDir()
	p := open(b, vfs.Default, dir)
	accept(b, p, foundingEntry().commands...)
	for n := range namespaces {
		accept(b, p, createNamespace(name(n)))
	}
	cpu := time.Duration(0)
	for from := 0; from < *benchClaims; from += 1000 {
		var commands [][]byte
		for n := from; n < from+1000; n++ {
			c := putClaim(testClaim(name(n%2*(n/2)), n, ""), 0)
			c.Put[0].Bytes, c.RequestID = 1<<20, fmt.Sprint(n)
			commands = append(commands, c.Encode())
		}
		before := cpuTime()
		must(p.Apply(p.Applied()+1, commands))
		cpu += cpuTime() - before
	}
	same(b, "claims", p.Size(), uint64(*benchClaims))
	b.Logf("%v of CPU and %d bytes of disk per claim and its pin", cpu/time.Duration(*benchClaims),
		diskUsage(b, filepath.Join(dir, "db-000001"))/int64(*benchClaims))
	page := func(n int) api.PinFilter { return api.PinFilter{Namespace: name(n), Limit: 100} }
	for _, read := range []struct {
		name string
		run  func(n int)
	}{
		{"usage", func(n int) { must(p.DailyUsage(name(n), time.Time{}, epoch.AddDate(0, 1, 0))) }},
		{"count", func(n int) { must(p.Count(b.Context(), page(n))) }},
		{"first page", func(n int) { list(b, p, page(n)) }},
		{"newest claims", func(n int) { all(b, p.NewestClaims(b.Context(), page(n))) }},
		{"changes", func(n int) { must(p.NamespaceChanges(name(n), p.Applied()-50, 100)) }},
	} {
		b.Run(read.name, func(b *testing.B) {
			before := cpuTime()
			for n := 0; b.Loop(); n++ {
				read.run(n)
			}
			b.ReportMetric(float64((cpuTime()-before).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
	logMemory(b)
}

// BenchmarkAuditedPins measures what the audit log adds to plain pins with two replicas, in entries of 1,000.
func BenchmarkAuditedPins(b *testing.B) {
	for _, action := range []string{"", "pin"} {
		b.Run(fmt.Sprint(action != ""), func(b *testing.B) {
			p := open(b, vfs.Default, b.TempDir())
			accept(b, p, foundingEntry().commands...)
			pins, cpu := 0, time.Duration(0)
			for b.Loop() {
				var commands [][]byte
				for range 1000 {
					pins++
					commands = append(commands, state.PinCommand{Pin: testPin(pins, testPeer(0), testPeer(1)), At: epoch,
						Action: action, By: api.Caller{User: "ann", From: "192.0.2.1"}}.Encode())
				}
				before := cpuTime()
				must(p.Apply(p.Applied()+1, commands))
				cpu += cpuTime() - before
			}
			if err := p.Compact(b.Context()); err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(cpu.Microseconds())/float64(pins), "cpu-µs/pin")
			b.ReportMetric(float64(p.TableBytes())/float64(pins), "disk-B/pin")
		})
	}
}
