package show

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// UploadListing shows unfinished resumable uploads.
func UploadListing() Listing[api.Upload] {
	namespace := func(u api.Upload) string { return Name(u.Namespace) }
	file := func(u api.Upload) string { return cmp.Or(Name(u.Filename), "-") }
	received := func(u api.Upload) string { return humanize.IBytes(u.Offset) + " of " + humanize.IBytes(u.Size) }
	return Listing[api.Upload]{Empty: "no unfinished uploads",
		Text: func(w io.Writer, u api.Upload) {
			fmt.Fprintf(w, "%s | %s | %s | Expires: %s | File: %s\n", Name(u.ID), namespace(u), received(u), utc(u.ExpiresAt), file(u))
		},
		Columns: []Column[api.Upload]{
			{Name: "FILE", Fit: Wrapped, Cell: file},
			{Name: "NAMESPACE", Fit: Wrapped, Cell: namespace},
			{Name: "RECEIVED", Cell: received},
			{Name: "EXPIRES", Cell: func(u api.Upload) string { return utc(u.ExpiresAt) }},
		},
		Notes: func(u api.Upload) []string { return []string{Name(u.ID)} },
		Fields: []Field[api.Upload]{
			{"id", func(u api.Upload) string { return u.ID }},
			{"namespace", namespace},
			{"peer", func(u api.Upload) string { return u.Peer.String() }},
			{"filename", func(u api.Upload) string { return u.Filename }},
			{"size", func(u api.Upload) string { return strconv.FormatUint(u.Size, 10) }},
			{"offset", func(u api.Upload) string { return strconv.FormatUint(u.Offset, 10) }},
			{"expires_at", func(u api.Upload) string { return Timestamp(u.ExpiresAt) }},
		}}
}
