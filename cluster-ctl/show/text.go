package show

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// The text formats in this file match those of ipfs-cluster-ctl, which scripts parse. Additional
// information is only ever appended.

const textTime = "2006-01-02 15:04:05"

// ID writes a peer's identity and addresses.
func ID(w io.Writer, id api.ID) {
	if id.Error != "" {
		fmt.Fprintf(w, "%s | ERROR: %s", id.ID, Sentence(id.Error))
		fmt.Fprintln(w, roleAndState(id))
		return
	}
	others := len(id.Reachable)
	if id.Reachable == nil { // a peer of an earlier version
		for _, p := range id.ClusterPeers {
			if p != id.ID {
				others++
			}
		}
	}
	fmt.Fprintf(w, "%s | %s | Sees %d other peers", id.ID, Name(id.PeerName), others)
	fmt.Fprintln(w, roleAndState(id))
	fmt.Fprintln(w, "  > Addresses:")
	writeAddresses(w, id.Addresses)
	if id.IPFS.Error != "" {
		fmt.Fprintf(w, "  > IPFS ERROR: %s\n", Sentence(id.IPFS.Error))
		return
	}
	fmt.Fprintf(w, "  > IPFS: %s\n", id.IPFS.ID)
	writeAddresses(w, id.IPFS.Addresses)
}

func roleAndState(id api.ID) string {
	text := ""
	if id.Role != "" {
		text += " | " + Name(id.Role)
	}
	if id.Role == "leader" && id.Term > 0 {
		text += fmt.Sprintf(" of term %d", id.Term)
	}
	if id.State != "" {
		text += " | " + Name(string(id.State))
	}
	if id.Lag != nil && (id.Role == "learner" || id.Role == "voter") {
		text += fmt.Sprintf(" | %d entries behind, last contact %.1fs ago", id.Lag.Entries, id.Lag.SilentSeconds)
	}
	if id.HeardSeconds != nil {
		text += fmt.Sprintf(", last seen %.1fs ago", *id.HeardSeconds)
	}
	if id.Wish != "" {
		text += " | requested role: " + Name(string(id.Wish))
	}
	if id.DrainPinsLeft != nil {
		text += fmt.Sprintf(" | draining, %d %s left", *id.DrainPinsLeft, english.PluralWord(int(*id.DrainPinsLeft), "pin", ""))
	}
	if id.MaintenanceUntil != nil {
		text += " | in maintenance until " + utc(*id.MaintenanceUntil)
	}
	if id.FreeBytes != nil {
		text += " | " + humanize.IBytes(*id.FreeBytes) + " free"
	}
	if tags := Tags(id.Tags); tags != "" {
		text += " | " + tags
	}
	for _, note := range alertNotes(id.Alerts) {
		text += " | " + note
	}
	return text
}

// Tags formats a peer's tags, sorted by name.
func Tags(tags map[string]string) string {
	var out []string
	for _, tag := range slices.Sorted(maps.Keys(tags)) {
		out = append(out, Name(tag+"="+tags[tag]))
	}
	return strings.Join(out, " ")
}

// Drain writes the progress of a drain.
func Drain(w io.Writer, d api.Drain) {
	switch {
	case !d.Draining:
		fmt.Fprintf(w, "%s | not drained\n", d.Peer)
	case d.Done:
		fmt.Fprintf(w, "%s | drained: other peers have all its pins. Remove it with 'cluster-ctl peers rm %s'\n", d.Peer, d.Peer)
	default:
		fmt.Fprintf(w, "%s | draining, %d %s left\n", d.Peer, d.PinsLeft, english.PluralWord(int(d.PinsLeft), "pin", ""))
	}
	DrainProblems(w, d.Problems)
}

// Removed writes that a peer was drained and removed.
func Removed(w io.Writer, d api.Drain) {
	fmt.Fprintf(w, "%s | drained, and removed from the cluster. Its process can be stopped\n", d.Peer)
}

// DrainProblems writes what blocks a drain.
func DrainProblems(w io.Writer, problems []api.DrainProblem) {
	for _, p := range problems {
		if !p.Cid.Defined() {
			fmt.Fprintf(w, "    > %s\n", Sentence(p.Error))
			continue
		}
		name := ""
		if p.Name != "" {
			name = " | " + Name(p.Name)
		}
		fmt.Fprintf(w, "    > %s%s : %s\n", p.Cid, name, Sentence(p.Error))
	}
}

func writeAddresses(w io.Writer, addrs []multiaddr.Multiaddr) {
	texts := make([]string, 0, len(addrs))
	for _, a := range addrs {
		texts = append(texts, Name(a.String()))
	}
	slices.Sort(texts)
	for _, t := range texts {
		fmt.Fprintf(w, "    - %s\n", t)
	}
}

// Pin writes one line for a pin.
func Pin(w io.Writer, pin api.Pin) { writePin(w, pin, "") }

// PinWithNamespace is like Pin, with the namespace at the end of the line.
func PinWithNamespace(w io.Writer, pin api.Pin) { writePin(w, pin, namespaceColumn(pin.Namespace)) }

func writePin(w io.Writer, pin api.Pin, suffix string) {
	kind := strings.ToUpper(Name(string(pin.Type)))
	depth := "Recursive"
	switch levels := pin.Mode.MaxDepth(); {
	case levels == 0:
		kind += "-DIRECT"
		depth = "Direct"
	case levels > 0:
		depth = fmt.Sprintf("Recursive-%d", levels)
	}
	factor, holders := "-1", "[everywhere]"
	if !pin.IsEverywhere() {
		ids := make([]string, 0, len(pin.Allocations))
		for _, id := range pin.Allocations {
			ids = append(ids, id.String())
		}
		slices.Sort(ids)
		factor = fmt.Sprintf("%d--%d", pin.ReplicationFactorMin, pin.ReplicationFactorMax)
		holders = "[" + strings.Join(ids, " ") + "]"
	}
	metadata := "no"
	if len(filename.Without(pin.Metadata)) > 0 {
		metadata = "yes"
	}
	fmt.Fprintf(w, "%s | %s | %s | Repl. Factor: %s | Allocations: %s | %s | Metadata: %s | Exp: %s | Added: %s",
		pin.Cid, Name(pin.Name), kind, factor, holders, depth, metadata,
		timeOr(pin.ExpireAt, "∞"), timeOr(pin.Timestamp, "unknown"))
	for _, option := range api.Options { // options that IPFS Cluster lacks are appended, if set
		if option.Since > 0 && option.Given(&pin.PinOptions) {
			fmt.Fprintf(w, " | %s: %v", option.Key, option.Value(&pin.PinOptions))
		}
	}
	fmt.Fprintln(w, labelled(" | ", sharding(pin))+suffix)
}

// Change writes one line for a change of the pinset. It does not say whether a peer has the content.
func Change(w io.Writer, c api.PinChange) {
	if c.Pin == nil {
		fmt.Fprintf(w, "%d | %s | REMOVED\n", c.Index, c.Cid)
		return
	}
	fmt.Fprintf(w, "%d | %s | ADDED | %s\n", c.Index, c.Cid, Name(c.Pin.Name))
}

// AlertHistory writes one line per past or active alert.
func AlertHistory(w io.Writer, records []api.AlertRecord) {
	for _, r := range records {
		ended := "now"
		if r.EndedAt != nil {
			ended = utc(*r.EndedAt)
		}
		fmt.Fprintf(w, "%s to %-20s | ", utc(r.TriggeredAt), ended)
		Alert(w, r.Alert)
	}
}

// Alert writes one line for an alert.
func Alert(w io.Writer, a api.Alert) {
	peerName := cmp.Or(a.PeerName, a.Peer.String())
	fmt.Fprintf(w, "%s: %s. Triggered at: %s | %s", Name(peerName), Name(string(a.Name)), utc(a.TriggeredAt), Sentence(a.Message))
	if a.Name == api.AlertBackup {
		last := "never"
		if a.LastGood != nil {
			last = utc(*a.LastGood)
		}
		fmt.Fprintf(w, " | Last good: %s", last)
	}
	fmt.Fprintln(w)
}

// Expired writes an alert in the format of ipfs-cluster-ctl, where alerts are expired metrics.
func Expired(w io.Writer, a api.Alert) {
	fmt.Fprintf(w, "%s: %s. Expired at: %s. Triggered at: %s\n",
		a.Peer, Name(a.Name), humanize.Time(time.Unix(0, a.Expire)), humanize.Time(a.TriggeredAt))
}

func utc(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func timeOr(t time.Time, none string) string {
	if t.IsZero() {
		return none
	}
	return t.UTC().Format(textTime)
}

// Status writes the status of one pin, a line for each peer.
func Status(w io.Writer, info api.GlobalPinInfo) { writeStatus(w, info, "") }

// StatusWithNamespace is like Status, with the namespace after the pin's name.
func StatusWithNamespace(w io.Writer, info api.GlobalPinInfo) {
	writeStatus(w, info, namespaceColumn(info.Namespace))
}

func writeStatus(w io.Writer, info api.GlobalPinInfo, suffix string) {
	label := ""
	if info.Name != "" {
		label = " | " + Name(info.Name)
	}
	fmt.Fprintf(w, "%s%s%s:\n", info.Cid, label, suffix)
	for _, id := range slices.Sorted(maps.Keys(info.PeerMap)) {
		p := info.PeerMap[id]
		peerName := cmp.Or(p.PeerName, id)
		fmt.Fprintf(w, "    > %-20s : %s\n", Name(peerName), statusLine(p))
	}
	if info.Sharding != nil {
		fmt.Fprintf(w, "    %s\n", Sentence(copies.DescribeShards(*info.Sharding)))
	}
}

func statusLine(p api.PinInfoShort) string {
	line := strings.ToUpper(p.Status.String())
	if p.Error != "" {
		line += ": " + Sentence(p.Error)
	}
	line += fmt.Sprintf(" | %s | Attempts: %d | Priority: %t", utc(p.Timestamp), p.AttemptCount, p.PriorityPin)
	if p.Blocks > 0 {
		what := "So far"
		if p.Status == api.StatusPinned {
			what = "Size"
		}
		line += fmt.Sprintf(" | %s: %s, %s", what, english.Plural(int(p.Blocks), "block", ""), humanize.IBytes(p.Bytes))
	}
	if p.NextAttempt != nil {
		line += " | Next try: " + utc(*p.NextAttempt)
	}
	if p.Reason != "" {
		line += " | Reason: " + Name(string(p.Reason))
	}
	if p.UnprovenSince != nil {
		line += " | Storage proof failing since " + utc(*p.UnprovenSince) + "; another replica is being made"
	}
	if p.Shards > 0 {
		line += fmt.Sprintf(" | Shards: %d", p.Shards)
	}
	return line
}

// NodePin writes one line for a pin of an IPFS node that the cluster does not manage.
func NodePin(w io.Writer, pin api.NodePin) {
	fmt.Fprintf(w, "%s | %s | %s\n", pin.Cid, pin.Mode, Name(pin.Name))
}

// Metrics writes one line per metric.
func Metrics(w io.Writer, metrics []api.Metric) {
	for _, m := range metrics {
		value := m.Value
		if m.Name == "freespace" && m.Weight > 0 {
			value = humanize.Bytes(uint64(m.Weight))
		}
		fmt.Fprintf(w, "%s | %s: %s | Expires in: %s\n", m.Peer, Name(m.Name), Name(value), humanize.Time(time.Unix(0, m.Expire)))
	}
}

// Bandwidth writes one line per protocol.
func Bandwidth(w io.Writer, all map[string]api.Bandwidth) {
	for _, protocol := range slices.Sorted(maps.Keys(all)) {
		b := all[protocol]
		fmt.Fprintf(w, "%-25s: In: %s. Out: %s. RateIn: %.2fB/s. RateOut: %.2fB/s\n", Name(cmp.Or(protocol, "(no protocol)")),
			humanize.Bytes(uint64(b.TotalIn)), humanize.Bytes(uint64(b.TotalOut)), b.RateIn, b.RateOut)
	}
}
