package show

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Scrubs writes each peer's progress in verifying its stored blocks, and the problems found.
func Scrubs(w io.Writer, all []api.Scrub) {
	for _, s := range all {
		fmt.Fprintf(w, "%-20s | %s\n", Name(cmp.Or(s.PeerName, s.Peer.String())), strings.Join(scrubColumns(s), " | "))
		if s.PinsLost > 0 {
			fmt.Fprintf(w, "    > %s incomplete: the missing blocks are being fetched from other peers\n", pinsWere(s.PinsLost))
		}
		if s.PinsUnmended > 0 {
			fmt.Fprintf(w, "    > %s lost blocks that no other peer has supplied yet; see 'cluster-ctl health alerts'\n", pinsHave(s.PinsUnmended))
		}
	}
}

func scrubColumns(s api.Scrub) []string {
	if s.Error != "" {
		return []string{"ERROR: " + Sentence(s.Error)}
	}
	out := []string{Name(string(s.State))}
	if s.Next != nil {
		out[0] += " until " + utc(*s.Next)
	}
	if s.State != api.ScrubWaiting && s.Began != nil {
		out = append(out, fmt.Sprintf("%s of %s, %s of %s",
			humanize.IBytes(s.Read.Bytes), humanize.IBytes(s.Held.Bytes), humanize.Comma(int64(s.Read.Pins)), pins(s.Held.Pins)))
	}
	if s.SecondsLeft != nil {
		out = append(out, "about "+shortDuration(*s.SecondsLeft)+" remaining")
	}
	if last := s.Last; last != nil {
		found := "all complete"
		if last.PinsLost > 0 {
			found = humanize.Comma(int64(last.PinsLost)) + " incomplete"
		}
		out = append(out, fmt.Sprintf("the last one ended at %s: %s, %s, %s",
			utc(last.Ended), pins(last.Read.Pins), humanize.IBytes(last.Read.Bytes), found))
	}
	return out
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
	var sum api.Amount
	unknown := uint64(0)
	err := All(s, all, func(w io.Writer, p api.SizedPin) {
		if sum.Pins+unknown == 0 {
			fmt.Fprintf(w, "%10s %12s  %s\n", "SIZE", "BLOCKS", "CID AND NAME")
		}
		name := Name(p.Name)
		if namespaces {
			name += namespaceColumn(p.Namespace)
		}
		if p.Blocks == nil || p.Bytes == nil {
			unknown++
			fmt.Fprintf(w, "%10s %12s  %s  %s\n", "unknown", "-", p.Cid, name)
			return
		}
		sum = sum.Plus(api.Amount{Pins: 1, Blocks: *p.Blocks, Bytes: *p.Bytes})
		fmt.Fprintf(w, "%10s %12s  %s  %s\n", humanize.IBytes(*p.Bytes), humanize.Comma(int64(*p.Blocks)), p.Cid, name)
	})
	if err != nil || sum.Pins+unknown == 0 {
		return err
	}
	if sum.Pins > 0 {
		fmt.Fprintf(s.Out, "%10s %12s  in %s\n", humanize.IBytes(sum.Bytes), humanize.Comma(int64(sum.Blocks)), pins(sum.Pins))
	}
	if unknown > 0 {
		why := ""
		if sum.Pins == 0 {
			why = ", or the contacted peer runs an older version that does not report sizes"
		}
		fmt.Fprintf(s.Out, "    > %s not pinned yet by any reachable holder%s\n", pinsAre(unknown), why)
	}
	return nil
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
			if p.Blocks > 0 { // the size is as reported by the peer, not verified
				text += fmt.Sprintf("; it claims %s in %s", humanize.IBytes(p.Bytes), english.Plural(int(p.Blocks), "block", ""))
			}
		}
		fmt.Fprintf(w, "%s | %s | %s\n", p.Peer, Name(p.PeerName), text)
	}
}
