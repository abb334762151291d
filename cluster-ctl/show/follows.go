package show

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Follows describes a listing of follows, with ages as of now. namespaces adds a column for the namespace.
func Follows(now time.Time, namespaces bool) Listing[api.Follow] {
	type follow = api.Follow
	name, namespace := func(f follow) string { return f.Name }, func(f follow) string { return f.Namespace }
	state := func(f follow) string { return string(f.State) }
	current := func(f follow) api.FollowVersion { v, _ := f.Current(); return v }
	pinned := func(f follow) string { return current(f).Cid.String() }
	age := func(f follow) string { return timeSince(current(f).Seen, now, "") }
	checked := func(f follow) string { return timeSince(f.LastCheck, now, " ago") }
	versions := func(f follow) string { return Number(uint64(len(f.Versions))) }
	columns := []Column[follow]{{Name: "NAME", Fit: Wrapped, Cell: name}, {Name: "STATE", Cell: state}, {Name: "AGE", Right: true, Cell: age},
		{Name: "CHECKED", Right: true, Cell: checked}, {Name: "VERSIONS", Right: true, Fit: Optional, Cell: versions}, {Name: "CID", Fit: OwnLine, Cell: pinned}}
	if namespaces {
		columns = append([]Column[follow]{{Name: "NAMESPACE", Fit: Wrapped, Cell: namespace}}, columns...)
	}
	notes := func(f follow) []string { return followNotes(f, now) }
	return Listing[follow]{
		Text: func(w io.Writer, f follow) {
			fmt.Fprintf(w, "%s | %s | %s | %s | Age: %s | Checked: %s | Versions: %s\n", Name(f.Name), Name(f.Namespace), Name(state(f)),
				cmp.Or(pinned(f), "-"), cmp.Or(age(f), "-"), cmp.Or(checked(f), "-"), versions(f))
			for _, note := range notes(f) {
				fmt.Fprintf(w, "    > %s\n", Sentence(note))
			}
		},
		Columns: columns,
		Notes:   notes,
		Empty:   "no names are followed; add one with 'cluster-ctl follow add /ipns/NAME'",
		Fields: []Field[follow]{{Name: "name", Value: name}, {Name: "namespace", Value: namespace}, {Name: "state", Value: state},
			{Name: "cid", Value: pinned}, {Name: "seen", Value: func(f follow) string { return Timestamp(current(f).Seen) }},
			{Name: "bytes", Value: func(f follow) string { return numberIf(current(f).Cid.Defined(), current(f).Bytes) }},
			{Name: "target", Value: func(f follow) string { return f.Target.String() }}, {Name: "versions", Value: versions},
			{Name: "last_check", Value: func(f follow) string { return Timestamp(f.LastCheck) }},
			{Name: "failing_since", Value: func(f follow) string { return Timestamp(f.FailingSince) }},
			{Name: "last_error", Value: func(f follow) string { return f.LastError }}},
	}
}

// Follow returns a function that writes one follow with its versions, with ages as of now.
func Follow(now time.Time) func(io.Writer, api.Follow) {
	return func(w io.Writer, f api.Follow) {
		fmt.Fprintf(w, "%s: %s\n", Name(f.Name), Name(string(f.State)))
		fmt.Fprintf(w, "  checked: %s, every %s\n", cmp.Or(timeSince(f.LastCheck, now, " ago"), "not yet"), shortDuration(f.Interval().Seconds()))
		if f.Pinset {
			fmt.Fprintf(w, "  budget: %s\n", f.Options.MaxSize)
		} else if f.Options.MaxSize > 0 {
			fmt.Fprintf(w, "  keep: %d, each at most %s\n", f.Keep, f.Options.MaxSize)
		} else {
			fmt.Fprintf(w, "  keep: %d\n", f.Keep)
		}
		if r := f.Record; r != nil {
			fmt.Fprintf(w, "  record: sequence %d, valid until %s\n", r.Sequence, Timestamp(r.Expires))
		}
		if f.Served.Defined() {
			fmt.Fprintf(w, "  served: %s\n", f.Served)
		}
		for _, v := range f.Versions {
			status := "complete"
			if v.Completed.IsZero() {
				status = "incomplete"
			} else if v.Bytes > 0 {
				status = api.Bytes(v.Bytes).String()
			}
			fmt.Fprintf(w, "  version: %s (%s, seen %s)\n", v.Cid, status, timeSince(v.Seen, now, " ago"))
		}
		for _, note := range followNotes(f, now) {
			fmt.Fprintf(w, "    > %s\n", Sentence(note))
		}
	}
}

func followNotes(f api.Follow, now time.Time) (notes []string) {
	if e := f.Entries; e != nil {
		notes = append(notes, fmt.Sprintf("keeps %d of %d entries (%s)", e.Kept, e.Published, api.Bytes(e.KeptBytes)))
	}
	if w := f.Waiting; w != nil {
		note := fmt.Sprintf("waiting for copies of %s: %d of %d complete", w.Cid, w.Copies, w.Needed)
		if w.Replaces.Defined() {
			note += fmt.Sprintf("; %s stays pinned until then", w.Replaces)
		}
		notes = append(notes, note)
	} else if f.Pinset && f.State == api.FollowFetching {
		notes = append(notes, "waiting for copies of the index or of new entries; see 'cluster-ctl status'")
	}
	if current, _ := f.Current(); f.Served.Defined() && (f.Served != current.Cid || f.State != api.FollowCurrent) {
		notes = append(notes, fmt.Sprintf("gateways serve %s", f.Served))
	}
	if f.LastError != "" {
		notes = append(notes, fmt.Sprintf("failing for %s: %s", timeSince(f.FailingSince, now, ""), f.LastError))
	}
	return notes
}

// timeSince returns the time from t to now, followed by suffix, or "" if t is zero.
func timeSince(t, now time.Time, suffix string) string {
	if t.IsZero() {
		return ""
	}
	return shortDuration(max(now.Sub(t), 0).Seconds()) + suffix
}
