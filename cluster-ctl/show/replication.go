package show

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// repairReasons are the labels that 'repair status' prints for the reasons why replicas are moved.
var repairReasons = map[api.RepairReason]string{
	api.RepairLost:    "lost peers",
	api.RepairShort:   "too few copies",
	api.RepairDoubt:   "unproven copies",
	api.RepairDrain:   "draining peers",
	api.RepairWishes:  "tag constraints",
	api.RepairPolicy:  "new defaults",
	api.RepairBalance: "overfull peers",
	api.RepairSpare:   "too many copies",
}

// Repair writes the repair progress: one line per reason for moving replicas, and what blocks it.
func Repair(w io.Writer, r api.Repair) {
	limit := "no byte limit"
	if r.BytesPerSecond > 0 {
		limit = humanize.IBytes(r.BytesPerSecond) + "/s"
	}
	fmt.Fprintf(w, "leader %s | at most %d pins/s, %s | %s queued on the peers\n",
		Name(cmp.Or(r.LeaderName, r.Leader.String())), r.PinsPerSecond, limit, pins(r.QueuedPins))
	for _, s := range r.Sources {
		reason, known := repairReasons[s.Reason]
		if !known { // from a newer version
			reason = string(s.Reason)
		}
		fmt.Fprintf(w, "%-20s | %s\n", Name(reason), strings.Join(repairColumns(s), " | "))
		for _, why := range s.Blocked {
			fmt.Fprintf(w, "    > %s\n", Sentence(why))
		}
	}
}

func repairColumns(s api.RepairSource) []string {
	var out []string
	switch {
	case s.PinsLeft != nil && *s.PinsLeft > 0:
		text := pins(*s.PinsLeft) + " left"
		if s.BytesLeft != nil && *s.BytesLeft > 0 {
			text += ", about " + humanize.IBytes(*s.BytesLeft)
		}
		out = append(out, text)
	case s.UnderWay == 0:
		out = append(out, "nothing pending")
	}
	if s.UnderWay > 0 {
		out = append(out, fmt.Sprintf("%d in progress", s.UnderWay))
	}
	if s.PinsMoved > 0 {
		text := fmt.Sprintf("%d moved", s.PinsMoved)
		if s.BytesMoved > 0 {
			text += ", " + humanize.IBytes(s.BytesMoved)
		}
		out = append(out, text)
	}
	if s.PinsPerSecond > 0 {
		out = append(out, fmt.Sprintf("%.1f pins/s, %s/s", s.PinsPerSecond, humanize.IBytes(uint64(s.BytesPerSecond))))
	}
	if s.SecondsLeft != nil {
		out = append(out, "about "+time.Duration(*s.SecondsLeft*float64(time.Second)).Round(time.Second).String()+" remaining")
	}
	if s.Failed > 0 {
		out = append(out, english.Plural(int(s.Failed), "attempt", "")+" failed")
	}
	return out
}

func pins(n uint64) string { return english.Plural(int(n), "pin", "") }

// Maintenance writes one line per maintenance window, of a peer or of the whole cluster.
func Maintenance(w io.Writer, all []api.Maintenance) {
	if len(all) == 0 {
		fmt.Fprintln(w, "no maintenance")
	}
	for _, m := range all {
		name := "all peers"
		if m.Peer != "" {
			name = m.Peer.String() + " | " + Name(m.PeerName)
		}
		state := "in maintenance until"
		if !m.On {
			state = "maintenance expired at"
		}
		fmt.Fprintf(w, "%s | %s %s | since %s\n", name, state, utc(m.Until), utc(m.Since))
		if m.Note != "" {
			fmt.Fprintf(w, "    > %s\n", Sentence(m.Note))
		}
	}
}

// Rebalance writes the progress or the plan of a rebalance, and one line per peer.
func Rebalance(w io.Writer, r api.Rebalance) {
	writeRebalanceState(w, r)
	for _, p := range r.Peers {
		fmt.Fprintf(w, "%-20s | %s full, %s of %s",
			Name(cmp.Or(p.PeerName, p.Peer.String())), fill(p, p.UsedBytes), humanize.IBytes(p.UsedBytes), humanize.IBytes(p.CapacityBytes))
		if p.PlannedBytes != nil {
			fmt.Fprintf(w, " | then %s", fill(p, *p.PlannedBytes))
		}
		fmt.Fprintln(w)
	}
}

// fill formats bytes as a percentage of a peer's capacity.
func fill(p api.PeerLevel, bytes uint64) string {
	return fmt.Sprintf("%3.0f %%", 100*float64(bytes)/float64(max(p.CapacityBytes, 1)))
}

func writeRebalanceState(w io.Writer, r api.Rebalance) {
	planned := len(r.Peers) > 0 && r.Peers[0].PlannedBytes != nil
	toMove := ""
	if r.PinsToMove != nil && r.BytesToMove != nil {
		toMove = fmt.Sprintf("%s, %s", pins(*r.PinsToMove), humanize.IBytes(*r.BytesToMove))
	}
	switch {
	case planned && r.Partly:
		fmt.Fprintf(w, "more than %s would move\n", toMove)
	case planned:
		fmt.Fprintf(w, "%s would move\n", toMove)
	case r.Running && toMove != "":
		fmt.Fprintf(w, "running since %s | %s left\n", utc(*r.Since), toMove)
	case r.Running:
		fmt.Fprintf(w, "running since %s\n", utc(*r.Since))
	case r.Ended != nil:
		fmt.Fprintf(w, "not running | the last one ended at %s\n", utc(*r.Ended))
	default:
		fmt.Fprintln(w, "not running")
	}
	if r.Note != "" {
		fmt.Fprintf(w, "    > %s\n", Sentence(r.Note))
	}
}

// PolicyDiff writes what applying the defaults to existing pins would change, and one line per peer
// that would gain or lose replicas.
func PolicyDiff(w io.Writer, c api.PolicyChange) {
	writePolicyChanges(w, c)
	for _, p := range c.Peers {
		fmt.Fprintf(w, "%-20s | gets %s copies, about %s | loses %s\n", Name(cmp.Or(p.PeerName, p.Peer.String())),
			humanize.Comma(int64(p.Gets)), humanize.IBytes(p.GetBytes), humanize.Comma(int64(p.Loses)))
	}
}

func writePolicyChanges(w io.Writer, c api.PolicyChange) {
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
		fmt.Fprintf(w, "    > %s%s with %s %s unchanged; --from %s includes %s\n",
			about, pins(asked.Pins), replicas(asked.ReplicationFactorMin, asked.ReplicationFactorMax),
			stay, factors(asked.ReplicationFactorMin, asked.ReplicationFactorMax), them)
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
