package show

import (
	"fmt"
	"io"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// TrashContent summarizes entries of a trash, such as "3 pins, 1.5 GiB".
func TrashContent(count, bytes uint64) string {
	return NamespaceContent(api.NamespaceUsage{Pins: count, Bytes: bytes})
}

// trashState describes a namespace's trash, such as "7d (3 pins, 1.5 GiB)". It returns "" if it is off and empty.
func trashState(t api.Trash) string {
	retention := ops.FormatTrashRetention(t.RetentionSeconds)
	switch {
	case t == api.Trash{}:
		return ""
	case t.RetentionSeconds == 0:
		retention = "off"
	}
	return retention + " (" + TrashContent(t.Pins, t.Bytes) + ")"
}

// trashSize returns the size of an entry, or "pending" if its content is not known to be complete.
func trashSize(e api.TrashEntry) string {
	if e.Pending {
		return "pending"
	}
	return humanize.IBytes(e.Bytes)
}

// TrashEntry writes an entry of a trash on one line.
func TrashEntry(w io.Writer, e api.TrashEntry) {
	fmt.Fprintf(w, "%s | %s | %s | unpinned %s%s | kept until %s\n", Name(e.ID().String()), Name(e.Options.Name), trashSize(e),
		utc(e.Trashed), labelled(" by ", Name(e.TrashedBy)), utc(e.Until))
}

// TrashListing describes the entries of a trash. empty is the line for a terminal if there are none.
func TrashListing(empty string) Listing[api.TrashEntry] {
	type entry = api.TrashEntry
	name := func(e entry) string { return e.Options.Name }
	by := func(e entry) string { return e.TrashedBy }
	return Listing[entry]{Text: TrashEntry, Empty: empty,
		Columns: []Column[entry]{
			{Name: "CID", Cell: func(e entry) string { return e.ID().String() }},
			{Name: "NAME", Fit: Wrapped, Cell: name},
			{Name: "SIZE", Right: true, Cell: trashSize},
			{Name: "UNPINNED", Cell: func(e entry) string { return utc(e.Trashed) }},
			{Name: "KEPT UNTIL", Fit: Optional, Cell: func(e entry) string { return utc(e.Until) }},
			{Name: "BY", Fit: Optional, Cell: by},
		},
		Fields: []Field[entry]{
			{"cid", func(e entry) string { return e.Cid.String() }},
			{"key", func(e entry) string { return e.Key }},
			{"name", name},
			{"bytes", func(e entry) string { return Number(e.Bytes) }},
			{"created", func(e entry) string { return Timestamp(e.Created) }},
			{"trashed", func(e entry) string { return Timestamp(e.Trashed) }},
			{"trashed_by", by},
			{"until", func(e entry) string { return Timestamp(e.Until) }},
		}}
}
