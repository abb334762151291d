package show

import (
	"cmp"
	"fmt"
	"io"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// NewPublication prints the result of 'pinset publish'.
func NewPublication(w io.Writer, p api.Publication) {
	fmt.Fprintf(w, "The pins of the namespace %s are published as %s\n", Name(p.Namespace), Name(p.Name))
	fmt.Fprintln(w, "Their CIDs, names and sizes are public, as are those of later pins. Their metadata is not.")
	fmt.Fprintf(w, "Another cluster follows them with 'cluster-ctl follow add %s --budget SIZE'\n", Name(p.Name))
}

// Publications describes a listing of published pinsets.
func Publications() Listing[api.Publication] {
	type pub = api.Publication
	namespace, name := func(p pub) string { return p.Namespace }, func(p pub) string { return p.Name }
	pins, updated := func(p pub) string { return Number(p.Pins) }, func(p pub) string { return Timestamp(p.Updated) }
	root := func(p pub) string { return p.Root.String() }
	return Listing[pub]{
		Text: func(w io.Writer, p pub) {
			fmt.Fprintf(w, "%s | %s | %s | Pins: %d | Bytes: %d | Updated: %s\n", Name(p.Name), Name(p.Namespace),
				cmp.Or(root(p), "-"), p.Pins, p.Bytes, cmp.Or(updated(p), "-"))
			if problem := publicationProblem(p); problem != "" {
				fmt.Fprintf(w, "    > %s\n", Sentence(problem))
			}
		},
		Columns: []Column[pub]{{Name: "NAMESPACE", Fit: Wrapped, Cell: namespace}, {Name: "PINS", Right: true, Cell: pins},
			{Name: "SIZE", Right: true, Cell: func(p pub) string { return humanize.IBytes(p.Bytes) }},
			{Name: "UPDATED", Cell: updated}, {Name: "NAME", Fit: OwnLine, Cell: name}},
		Notes: func(p pub) []string { return []string{publicationProblem(p)} },
		Empty: "no pinset is published; publish one with 'cluster-ctl pinset publish'",
		Fields: []Field[pub]{{Name: "namespace", Value: namespace}, {Name: "name", Value: name}, {Name: "root", Value: root},
			{Name: "sequence", Value: func(p pub) string { return Number(p.Sequence) }}, {Name: "pins", Value: pins},
			{Name: "bytes", Value: func(p pub) string { return Number(p.Bytes) }}, {Name: "updated", Value: updated},
			{Name: "last_error", Value: func(p pub) string { return p.LastError }}},
	}
}

func publicationProblem(p api.Publication) string {
	switch {
	case p.LastError != "":
		return "out of date: " + p.LastError
	case !p.Root.Defined():
		return "the first index is being built"
	}
	return ""
}
