package show

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// OwnedName prints a name with its record.
func OwnedName(w io.Writer, n api.OwnedName) {
	fmt.Fprintf(w, "label:    %s\nname:     %s\n", Name(n.Label), Name(n.Name))
	if n.Path != "" {
		fmt.Fprintf(w, "target:   %s\nsequence: %d\nttl:      %s\nlifetime: %s\nexpires:  %s, unless renewed\n", Name(string(n.Path)), n.Sequence,
			time.Duration(n.TTLSeconds)*time.Second, time.Duration(n.LifetimeSeconds)*time.Second, Timestamp(n.Expires))
	}
	if note := ownedNameNote(n); note != "" {
		fmt.Fprintln(w, Sentence(note))
	}
}

// OwnedNames describes a listing of owned names.
func OwnedNames() Listing[api.OwnedName] {
	type owned = api.OwnedName
	namespace, label := func(n owned) string { return n.Namespace }, func(n owned) string { return n.Label }
	name, path := func(n owned) string { return n.Name }, func(n owned) string { return string(n.Path) }
	updated, expires := func(n owned) string { return Timestamp(n.Updated) }, func(n owned) string { return Timestamp(n.Expires) }
	return Listing[owned]{
		Text: func(w io.Writer, n owned) {
			fmt.Fprintf(w, "%s | %s | %s | %s | Updated: %s\n", Name(n.Label), Name(n.Namespace), Name(n.Name),
				Name(cmp.Or(path(n), "-")), cmp.Or(updated(n), "-"))
			if note := ownedNameNote(n); note != "" {
				fmt.Fprintf(w, "    > %s\n", Sentence(note))
			}
		},
		Columns: []Column[owned]{{Name: "LABEL", Fit: Wrapped, Cell: label}, {Name: "NAMESPACE", Fit: Wrapped, Cell: namespace},
			{Name: "UPDATED", Cell: updated}, {Name: "NAME", Fit: OwnLine, Cell: name}},
		Notes: func(n owned) []string { return []string{path(n), ownedNameNote(n)} },
		Empty: "there are no names; create one with 'cluster-ctl name create'",
		Fields: []Field[owned]{{Name: "namespace", Value: namespace}, {Name: "label", Value: label}, {Name: "name", Value: name},
			{Name: "path", Value: path}, {Name: "complete", Value: func(n owned) string { return string(n.Complete) }},
			{Name: "sequence", Value: func(n owned) string { return Number(n.Sequence) }},
			{Name: "updated", Value: updated}, {Name: "expires", Value: expires},
			{Name: "last_error", Value: func(n owned) string { return n.LastError }}},
	}
}

func ownedNameNote(n api.OwnedName) string {
	switch {
	case n.LastError != "":
		return "failing: " + n.LastError
	case n.Path == "":
		return "no target yet; set one with 'cluster-ctl name publish'"
	case n.Complete != n.Path:
		return "the target has no complete copy yet; see 'cluster-ctl status'"
	}
	return ""
}
