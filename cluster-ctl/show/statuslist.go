package show

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// peerStatus is the status of a pin on one peer.
type peerStatus struct {
	api.PinInfoShort
	pin  *api.GlobalPinInfo
	peer string // ID
}

func (p peerStatus) label() string { return peerLabel(p.PeerName, p.peer) }

// state returns the status for a terminal. A peer that has shards of the pin is not remote to its reader.
func (p peerStatus) state() string {
	if p.Status == api.StatusRemote && p.Shards > 0 {
		return "SHARDS"
	}
	return strings.ToUpper(p.Status.String())
}

// progress returns how much of the pin the peer stores, or "" if it stores nothing.
func (p peerStatus) progress() string {
	if p.Blocks == 0 {
		return ""
	}
	return humanize.IBytes(p.Bytes) + ", " + english.Plural(int(p.Blocks), "block", "")
}

// peerStatuses returns the statuses of a pin, ordered by peer name.
func peerStatuses(info api.GlobalPinInfo) []peerStatus {
	var out []peerStatus
	for id, status := range info.PeerMap {
		out = append(out, peerStatus{status, &info, id})
	}
	slices.SortFunc(out, func(a, b peerStatus) int {
		return cmp.Or(cmp.Compare(a.PeerName, b.PeerName), cmp.Compare(a.peer, b.peer))
	})
	return out
}

// Statuses streams the statuses of pins. CSV has a record for each pin and peer. With namespaces, the
// text has the namespace of each pin. A terminal shows empty if there is no status.
func Statuses(s *Screen, all iter.Seq2[api.GlobalPinInfo, error], namespaces bool, empty string) error {
	if s.CSV {
		return writeCSV(s.Out, flatten(all, peerStatuses), statusFields(), false)
	}
	text := Status
	if width := s.Width(); width > 0 {
		text = func(w io.Writer, info api.GlobalPinInfo) { writeStatusTable(w, width, info, namespaces) }
	} else if namespaces {
		text = StatusWithNamespace
	}
	return List(s, all, Listing[api.GlobalPinInfo]{Text: text, Empty: empty})
}

// OneStatus writes the status of one pin.
func OneStatus(s *Screen, info api.GlobalPinInfo) error { return Statuses(s, Values(info), false, "") }

// flatten yields the rows of each item.
func flatten[T, R any](items iter.Seq2[T, error], rows func(T) []R) iter.Seq2[R, error] {
	return func(yield func(R, error) bool) {
		for item, err := range items {
			if err != nil {
				yield(*new(R), err)
				return
			}
			for _, row := range rows(item) {
				if !yield(row, nil) {
					return
				}
			}
		}
	}
}

func writeStatusTable(w io.Writer, width int, info api.GlobalPinInfo, namespaces bool) {
	title := Name(info.Name)
	if namespaces {
		title = joinSet(" ", title, "(namespace "+Name(strings.Join(append([]string{namespaceName(info.Namespace)}, info.OtherNamespaces...), ", "))+")")
	}
	if line := joinSet(gap, info.Cid.String(), title); title == "" || cells(line) <= width {
		fmt.Fprintln(w, line)
	} else {
		fmt.Fprintf(w, "%s\n%s\n", info.Cid, strings.Join(breakCell(title, width), "\n"))
	}
	if info.Sharding != nil {
		fmt.Fprintf(w, "  %s\n", strings.Join(breakCell(Sentence(copies.DescribeShards(*info.Sharding)), max(1, width-2)), "\n  "))
	}
	// The least widths align the tables of consecutive pins.
	t := table[peerStatus]{width: width, indent: "  ", bare: true, notes: statusNotes, columns: []Column[peerStatus]{
		{Fit: Wrapped, Cell: peerStatus.label},
		{Width: len("CLUSTER_ERROR"), Cell: peerStatus.state},
		{Width: len("1023 MiB"), Right: true, Cell: func(p peerStatus) string {
			if p.Blocks == 0 {
				return ""
			}
			return humanize.IBytes(p.Bytes)
		}},
		{Fit: Optional, Cell: func(p peerStatus) string { return Timestamp(p.Timestamp) }},
	}}
	_ = t.write(w, peerStatuses(info), false) // write errors are ignored, as for all text output
}

func statusNotes(p peerStatus) []string {
	attempts := ""
	if p.AttemptCount > 1 || p.AttemptCount == 1 && p.Error != "" {
		attempts = english.Plural(p.AttemptCount, "attempt", "")
	}
	if p.Status == api.StatusPinned {
		attempts = ""
	}
	notes := []string{p.Error, joinSet(", ", labelled("reason ", string(p.Reason)), attempts, labelled("next try ", optionalTime(p.NextAttempt)))}
	if p.Shards > 0 {
		notes = append(notes, english.Plural(int(p.Shards), "shard", "")+" allocated")
	}
	if p.UnprovenSince != nil {
		notes = append(notes, "storage proof failing since "+utc(*p.UnprovenSince)+"; another replica is being made")
	}
	return notes
}

func statusFields() []Field[peerStatus] {
	return []Field[peerStatus]{
		{"cid", func(p peerStatus) string { return p.pin.Cid.String() }},
		{"name", func(p peerStatus) string { return p.pin.Name }},
		{"namespace", func(p peerStatus) string { return namespaceName(p.pin.Namespace) }},
		{"peer", func(p peerStatus) string { return p.peer }},
		{"peername", func(p peerStatus) string { return p.PeerName }},
		{"status", func(p peerStatus) string { return p.Status.String() }},
		{"timestamp", func(p peerStatus) string { return Timestamp(p.Timestamp) }},
		{"bytes", func(p peerStatus) string { return numberIf(p.Status != api.StatusClusterError, p.Bytes) }},
		{"blocks", func(p peerStatus) string { return numberIf(p.Status != api.StatusClusterError, p.Blocks) }},
		{"attempt_count", func(p peerStatus) string { return Number(p.AttemptCount) }},
		{"next_attempt", func(p peerStatus) string { return optionalTime(p.NextAttempt) }},
		{"unproven_since", func(p peerStatus) string { return optionalTime(p.UnprovenSince) }},
		{"reason", func(p peerStatus) string { return string(p.Reason) }},
		{"error", func(p peerStatus) string { return p.Error }},
	}
}

// Pending describes each peer that a wait for target is still waiting for, and counts the peers that
// have reached it.
func Pending(info api.GlobalPinInfo, target api.TrackerStatus) (peers []string, reached int) {
	for _, p := range peerStatuses(info) {
		switch {
		case p.Status == api.StatusRemote:
		case p.Status.Match(target):
			reached++
		default:
			peers = append(peers, p.label()+": "+joinSet(", ", p.Status.String(), p.progress(), Sentence(p.whyPending())))
		}
	}
	return peers, reached
}

// whyPending prefers the error of a running attempt, which says what it waits for. A retry that has blocks may
// still carry the error of the last attempt.
func (p peerStatus) whyPending() string {
	if p.Status == api.StatusPinning && (p.AttemptCount == 0 || p.Blocks == 0) {
		return cmp.Or(p.Error, string(p.Reason))
	}
	return cmp.Or(string(p.Reason), p.Error)
}
