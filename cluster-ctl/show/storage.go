package show

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"text/tabwriter"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Scrubs writes each peer's progress in verifying its stored blocks, and the problems found.
func Scrubs(w io.Writer, all []api.Scrub) {
	for _, s := range all {
		fmt.Fprintf(w, "%-20s | %s\n", Name(cmp.Or(s.PeerName, s.Peer.String())), scrubSummary(s))
		for _, problem := range scrubProblems(s) {
			fmt.Fprintf(w, "    > %s\n", problem)
		}
	}
}

func scrubProblems(s api.Scrub) (out []string) {
	if s.PinsLost > 0 {
		out = append(out, pinsWere(s.PinsLost)+" incomplete: the missing blocks are being fetched from other peers")
	}
	if s.PinsUnmended > 0 {
		out = append(out, pinsHave(s.PinsUnmended)+" lost blocks that no other peer has supplied yet; see 'cluster-ctl health alerts'")
	}
	return out
}

func scrubSummary(s api.Scrub) string {
	if s.Error != "" {
		return "ERROR: " + Sentence(s.Error)
	}
	state := Name(string(s.State))
	if s.Next != nil {
		state += " until " + utc(*s.Next)
	}
	return joinSet(" | ", state, scrubProgress(s), scrubRemaining(s), lastScrub(s))
}

func scrubProgress(s api.Scrub) string {
	if s.State == api.ScrubWaiting || s.Began == nil {
		return ""
	}
	return fmt.Sprintf("%s of %s, %s of %s", humanize.IBytes(s.Read.Bytes), humanize.IBytes(s.Held.Bytes), comma(s.Read.Pins), pins(s.Held.Pins))
}

func scrubRemaining(s api.Scrub) string {
	return formatOptional(s.SecondsLeft, func(left float64) string { return "about " + shortDuration(left) + " remaining" })
}

func lastScrub(s api.Scrub) string {
	last := s.Last
	if last == nil {
		return ""
	}
	found := "all complete"
	if last.PinsLost > 0 {
		found = comma(last.PinsLost) + " incomplete"
	}
	return fmt.Sprintf("the last one ended at %s: %s, %s, %s", utc(last.Ended), pins(last.Read.Pins), humanize.IBytes(last.Read.Bytes), found)
}

func pinsWere(n uint64) string { return pins(n) + " " + english.PluralWord(int(n), "was", "were") }

func pinsHave(n uint64) string { return pins(n) + " " + english.PluralWord(int(n), "has", "have") }

// Sizes streams one line per pin, followed by the total.
func Sizes(s *Screen, all iter.Seq2[api.SizedPin, error]) error { return writeSizes(s, all, false) }

// SizesWithNamespaces is like Sizes, with the namespace at the end of each line.
func SizesWithNamespaces(s *Screen, all iter.Seq2[api.SizedPin, error]) error {
	return writeSizes(s, all, true)
}

func writeSizes(s *Screen, all iter.Seq2[api.SizedPin, error], namespaces bool) error {
	var total sizeTotal
	err := All(s, all, func(w io.Writer, p api.SizedPin) {
		if total == (sizeTotal{}) {
			fmt.Fprintf(w, "%10s %12s  %s\n", "SIZE", "BLOCKS", "CID AND NAME")
		}
		name := Name(p.Name)
		if namespaces {
			name += namespaceColumn(p.Namespace)
		}
		if !total.add(p) {
			fmt.Fprintf(w, "%10s %12s  %s  %s\n", "unknown", "-", p.Cid, name)
			return
		}
		fmt.Fprintf(w, "%10s %12s  %s  %s\n", humanize.IBytes(*p.Bytes), comma(*p.Blocks), p.Cid, name)
	})
	if err != nil {
		return err
	}
	if total.Pins > 0 {
		fmt.Fprintf(s.Out, "%10s %12s  in %s\n", humanize.IBytes(total.Bytes), comma(total.Blocks), pins(total.Pins))
	}
	total.writeUnknown(s.Out)
	return nil
}

// sizeTotal sums the sizes of pins.
type sizeTotal struct {
	api.Amount
	unknown uint64 // pins without a size
}

// add counts a pin and reports whether its size is known.
func (t *sizeTotal) add(p api.SizedPin) bool {
	if p.Blocks == nil || p.Bytes == nil {
		t.unknown++
		return false
	}
	t.Amount = t.Plus(api.Amount{Pins: 1, Blocks: *p.Blocks, Bytes: *p.Bytes})
	return true
}

func (t *sizeTotal) writeUnknown(w io.Writer) {
	if t.unknown == 0 {
		return
	}
	why := ""
	if t.Pins == 0 {
		why = ", or the contacted peer runs an older version that does not report sizes"
	}
	fmt.Fprintf(w, "    > %s not pinned yet by any reachable holder%s\n", pinsAre(t.unknown), why)
}

// Usage writes a table of the usage per peer, the totals, and what was not counted.
func Usage(w io.Writer, u api.Usage) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(name string, a api.Amount, disk *uint64) {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", name, humanize.Comma(int64(a.Pins)), humanize.Comma(int64(a.Blocks)), humanize.IBytes(a.Bytes),
			cmp.Or(formatOptional(disk, humanize.IBytes), "-"))
	}
	fmt.Fprintln(table, "PEER\tPINS\tBLOCKS\tSIZE\tON DISK")
	for _, p := range u.Peers {
		row(Name(cmp.Or(p.PeerName, p.Peer.String())), p.Copies, p.RepoBytes)
	}
	row("all copies", u.Copies, nil)
	row("each pin once", u.Content, nil)
	_ = table.Flush() // write errors are ignored, as for all text output
	writeUsageNotes(w, u)
}

func writeUsageNotes(w io.Writer, u api.Usage) {
	for _, p := range u.Peers {
		if p.Error != "" {
			fmt.Fprintf(w, "    > %s is not counted: %s\n", Name(cmp.Or(p.PeerName, p.Peer.String())), Sentence(p.Error))
		}
	}
	if u.PinsLeftOut > 0 {
		fmt.Fprintf(w, "    > %s not counted: no reachable holder has reported a complete copy\n", pinsAre(u.PinsLeftOut))
	}
	if u.Note != "" {
		fmt.Fprintf(w, "    > %s\n", Sentence(u.Note))
	}
}

func pinsAre(n uint64) string { return pins(n) + " " + english.PluralWord(int(n), "is", "are") }

// Proven writes the result of a storage proof, one line per holder.
func Proven(w io.Writer, all []api.Proven) {
	for _, p := range all {
		text := "ERROR: " + Sentence(p.Error)
		if p.Error == "" && p.At != nil {
			text = fmt.Sprintf("had %s at %s, nonce %s", p.Cid, utc(*p.At), Name(p.Nonce))
			if p.Partly != "" {
				text = fmt.Sprintf("had part of %s at %s, nonce %s: %s", p.Cid, utc(*p.At), Name(p.Nonce), Sentence(p.Partly))
			}
			if p.InShards && p.Partly == "" {
				text = fmt.Sprintf("had its share of %s at %s, nonce %s", p.Cid, utc(*p.At), Name(p.Nonce))
			}
			if p.Blocks > 0 { // the size is as reported by the peer, not verified
				text += fmt.Sprintf("; it claims %s in %s", humanize.IBytes(p.Bytes), english.Plural(int(p.Blocks), "block", ""))
			}
		}
		fmt.Fprintf(w, "%s | %s | %s\n", p.Peer, Name(p.PeerName), text)
	}
}
