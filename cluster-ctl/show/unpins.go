package show

import (
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Unpin writes one line for the effect that an unpin would have.
func Unpin(w io.Writer, p api.UnpinPreview) {
	fmt.Fprintf(w, "%s | %s", p.Pin.Cid, Name(p.Pin.Name))
	if len(p.OtherNames) > 0 {
		fmt.Fprintf(w, " | also unpins: %s", Name(strings.Join(p.OtherNames, ", ")))
	}
	if p.Protected {
		fmt.Fprint(w, " | protected")
	}
	if p.TrashUntil != nil {
		fmt.Fprintf(w, " | goes to the trash until %s", utc(*p.TrashUntil))
	}
	if p.TrashUnsure {
		fmt.Fprint(w, ", unless it was never complete")
	}
	switch {
	case p.KeptBy != nil && *p.KeptBy == p.Pin.Cid:
		fmt.Fprint(w, " | still pinned for other requests")
	case p.KeptBy != nil:
		fmt.Fprintf(w, " | still pinned as part of %s", p.KeptBy)
	case p.LastCopy != nil && *p.LastCopy && p.TrashUntil != nil:
		fmt.Fprint(w, " | then loses its last copy")
	case p.LastCopy == nil && p.TrashUntil != nil:
		fmt.Fprint(w, " | then may lose its last copy")
	case p.LastCopy != nil && *p.LastCopy:
		fmt.Fprint(w, " | loses its last copy")
	}
	if others := Name(strings.Join(p.OtherNamespaces, ", ")); others != "" && p.LastCopy != nil && *p.LastCopy {
		fmt.Fprintf(w, " | pinned to a smaller depth in other namespaces: %s", others)
	} else if others != "" {
		fmt.Fprintf(w, " | also pinned in other namespaces: %s", others)
	}
	fmt.Fprintln(w)
}

// Unpins summarizes a dry run of unpins.
type Unpins struct {
	Asked, Failed int // number of input lines, and how many of them would fail
	removed       int // pins that would be removed
	protected     int // pins that stay because they are protected
	last, unsure  int // removed pins that lose, or may lose, their last copy
	pending       int // removed pins whose content only an unfinished pin covers
	trashed       int // removed pins that go to the trash
	maybeTrashed  int // removed pins that go there unless they were never complete
}

// Add counts one pin. force overrides protection.
func (u *Unpins) Add(p api.UnpinPreview, force bool) {
	if p.Protected && !force {
		u.protected++
		return
	}
	u.removed++
	switch {
	case p.TrashUnsure:
		u.maybeTrashed++
	case p.TrashUntil != nil:
		u.trashed++
	case p.KeeperPending:
		u.pending++
	case p.LastCopy == nil:
		u.unsure++
	case *p.LastCopy:
		u.last++
	}
}

// Text writes the summary.
func (u *Unpins) Text(w io.Writer) {
	parts := []string{english.Plural(u.removed, "pin", "") + " would be unpinned"}
	if u.trashed > 0 {
		parts = append(parts, fmt.Sprintf("%d of them would go to the trash", u.trashed))
	}
	if u.maybeTrashed > 0 {
		parts = append(parts, fmt.Sprintf("%d of them may go to the trash (not if all holders report that they never completed it)", u.maybeTrashed))
	}
	if u.last > 0 {
		parts = append(parts, fmt.Sprintf("%d of them would lose the last copy at the next GC", u.last))
	}
	if u.unsure > 0 {
		parts = append(parts, fmt.Sprintf("%d of them may lose the last copy (not all other pins could be checked)", u.unsure))
	}
	if u.pending > 0 {
		parts = append(parts, fmt.Sprintf("%d of them may lose the last copy (another pin covers the content, "+
			"but is unfinished and may exceed its size limit)", u.pending))
	}
	if u.protected > 0 {
		parts = append(parts, fmt.Sprintf("%d would stay because of protection (use --force to unpin)", u.protected))
	}
	fmt.Fprintf(w, "%s. Nothing was changed.\n", strings.Join(parts, "; "))
}

// Confirmed writes whose unpins were confirmed, and until when.
func Confirmed(w io.Writer, c api.UnpinsConfirmed) {
	caller := "clients without credentials"
	if c.User != "" {
		caller = "user " + Name(c.User)
	}
	fmt.Fprintf(w, "unpins by %s are allowed without confirmation until %s\n", caller, utc(c.Until))
}
