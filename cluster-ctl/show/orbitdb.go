package show

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// OrbitDBs describes a listing of OrbitDB databases.
func OrbitDBs() Listing[api.OrbitDB] {
	type db = api.OrbitDB
	address, name, kind := func(d db) string { return d.Address }, func(d db) string { return d.Name }, func(d db) string { return d.Type }
	entries := func(d db) string { return numberIf(d.Error == "", d.Entries) }
	return Listing[db]{
		Text: writeOrbitDB,
		Columns: []Column[db]{{Name: "ADDRESS", Fit: OwnLine, Cell: address}, {Name: "NAME", Fit: Wrapped, Cell: name},
			{Name: "TYPE", Fit: Wrapped, Cell: kind}, {Name: "ENTRIES", Right: true, Cell: entries},
			{Name: "HEADS", Right: true, Cell: func(d db) string { return strconv.Itoa(len(d.Heads)) }},
			{Name: "SIZE", Right: true, Cell: func(d db) string { return humanize.IBytes(d.Bytes) }}},
		Notes: func(d db) []string { return []string{"index " + orbitDBIndexes(d), OrbitDBProblem(d)} },
		Empty: "no databases; pin one with 'cluster-ctl orbitdb pin ADDRESS --head CID'",
		Fields: []Field[db]{{Name: "address", Value: address}, {Name: "name", Value: name}, {Name: "type", Value: kind}, {Name: "entries", Value: entries},
			{Name: "bytes", Value: func(d db) string { return numberIf(d.Error == "", d.Bytes) }},
			{Name: "heads", Value: func(d db) string { return strings.Join(d.Heads, " ") }},
			{Name: "indexes", Value: orbitDBIndexes}, {Name: "error", Value: func(d db) string { return d.Error }}},
	}
}

func orbitDBIndexes(d api.OrbitDB) string {
	var out []string
	for _, c := range d.Indexes {
		out = append(out, c.String())
	}
	return strings.Join(out, " ")
}

func writeOrbitDB(w io.Writer, d api.OrbitDB) {
	// The name is last, so that it cannot imitate the other columns.
	fmt.Fprintf(w, "%s | %s | Entries: %d | Heads: %d | Size: %s | Index: %s | Name: %s\n",
		cell(d.Address), cell(d.Type), d.Entries, len(d.Heads), humanize.IBytes(d.Bytes), orbitDBIndexes(d), Name(d.Name))
	if problem := OrbitDBProblem(d); problem != "" {
		fmt.Fprintf(w, "    > %s\n", Sentence(problem))
	}
}

// OrbitDBProblem returns why a database may not be restorable in full, or "".
func OrbitDBProblem(d api.OrbitDB) string {
	if len(d.Incomplete) == 0 {
		return d.Error
	}
	return fmt.Sprintf("an index has no complete copy, so entries may be missing; see 'cluster-ctl status %s'", d.Incomplete[0])
}

// PinnedOrbitDB writes the result of pinning a database.
func PinnedOrbitDB(w io.Writer, d api.OrbitDB) {
	fmt.Fprintf(w, "pinned %s\n  entries: %d (%d new)\n  heads:   %d\n  size:    %s\n  index:   %s\n",
		Name(d.Address), d.Entries, d.Added, len(d.Heads), humanize.IBytes(d.Bytes), orbitDBIndexes(d))
	if d.Access != nil {
		fmt.Fprintf(w, "  access:  %s (entries: %d)\n", Name(d.Access.Address), d.Access.Entries)
	}
	if problem := OrbitDBProblem(d); problem != "" {
		fmt.Fprintf(w, "  note:    %s\n", Sentence(problem))
	}
}

// OrbitDBHeads writes the heads of a log, one per line.
func OrbitDBHeads(w io.Writer, log api.OrbitDBLog) {
	for _, head := range log.Heads {
		fmt.Fprintln(w, Name(head))
	}
}
