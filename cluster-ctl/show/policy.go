package show

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// PolicyDiff writes what applying the defaults to existing pins would change, and one line per peer
// that would gain or lose replicas.
func PolicyDiff(w io.Writer, c api.PolicyChange) {
	writeDefaults(w, c.Policy)
	about := ""
	if c.Estimated {
		about = "about "
	}
	fmt.Fprintf(w, "%s%s of %s would change\n", about, pins(c.Changed), humanize.Comma(int64(c.Pins)))
	for _, asked := range c.Asked {
		stay, them := "stay", "them"
		if asked.Pins == 1 {
			stay, them = "stays", "it"
		}
		fmt.Fprintf(w, "    > %s%s with %s %s unchanged; --from %s includes %s\n", about, pins(asked.Pins), replicas(asked.ReplicationFactorMin, asked.ReplicationFactorMax),
			stay, factors(asked.ReplicationFactorMin, asked.ReplicationFactorMax), them)
	}
	for _, p := range c.Peers {
		fmt.Fprintf(w, "%-20s | gets %s copies, about %s | loses %s\n", Name(cmp.Or(p.PeerName, p.Peer.String())),
			humanize.Comma(int64(p.Gets)), humanize.IBytes(p.GetBytes), humanize.Comma(int64(p.Loses)))
	}
}

// PolicyStatus writes the defaults and the progress of applying them to existing pins.
func PolicyStatus(w io.Writer, c api.PolicyChange) {
	writeDefaults(w, c.Policy)
	switch {
	case c.Running:
		fmt.Fprintf(w, "being applied since %s | %s of %s checked in this round | %s changed\n", utc(*c.Since),
			humanize.Comma(int64(c.Checked)), pins(c.Pins), humanize.Comma(int64(c.Changed)))
	case c.Ended != nil:
		fmt.Fprintf(w, "not being applied | the last run ended at %s\n", utc(*c.Ended))
	default:
		fmt.Fprintln(w, "not being applied to existing pins")
	}
	if c.Note != "" {
		fmt.Fprintf(w, "    > %s\n", Sentence(c.Note))
	}
}

// writeDefaults writes the placement options that new pins get.
func writeDefaults(w io.Writer, p api.Policy) {
	out := []string{"new pins get " + replicas(p.ReplicationFactorMin, p.ReplicationFactorMax)}
	for _, tags := range []struct {
		text string
		tags []string
	}{{"on peers with", p.Require}, {"not on peers with", p.Avoid}, {"spread by", p.SpreadBy}} {
		if len(tags.tags) > 0 {
			out = append(out, tags.text+" "+Sentence(strings.Join(tags.tags, ", ")))
		}
	}
	fmt.Fprintln(w, strings.Join(out, " | "))
}

func replicas(lo, hi int) string {
	switch {
	case lo == api.Everywhere:
		return "a replica on every peer"
	case lo == hi && lo == 1:
		return "1 replica"
	case lo == hi:
		return fmt.Sprintf("%d replicas", lo)
	}
	return fmt.Sprintf("%d to %d replicas", lo, hi)
}

// factors formats replication factors as --from accepts them.
func factors(lo, hi int) string {
	if lo == hi {
		return strconv.Itoa(lo)
	}
	return fmt.Sprintf("%d:%d", lo, hi)
}
