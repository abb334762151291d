package show

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

const noPins = "no pins found"

// PinListing describes a list of pins. With namespaces, the text has the namespace of each.
func PinListing(namespaces bool) Listing[api.Pin] {
	l := Listing[api.Pin]{Text: Pin, Empty: noPins, Fields: pinFields(), Columns: []Column[api.Pin]{
		{Name: "NAME", Fit: Wrapped, Cell: func(p api.Pin) string { return Name(p.Name) }},
		{Name: "CID", Fit: OwnLine, Cell: func(p api.Pin) string { return p.Cid.String() }},
		{Name: copies.WantedColumn, Cell: replicaRange},
		{Name: "ADDED (UTC)", Cell: func(p api.Pin) string { return minute(p.Timestamp) }},
		{Name: "OPTIONS", Fit: Wrapped, Cell: pinOptions},
	}}
	if namespaces {
		l.Text = PinWithNamespace
		l.Columns = slices.Insert(l.Columns, 1, Column[api.Pin]{Name: "NAMESPACE", Fit: Wrapped,
			Cell: func(p api.Pin) string { return namespaceName(p.Namespace) }})
	}
	return l
}

func replicaRange(p api.Pin) string {
	switch {
	case p.IsEverywhere():
		return "all"
	case p.ReplicationFactorMin == p.ReplicationFactorMax:
		return strconv.Itoa(p.ReplicationFactorMin)
	}
	return fmt.Sprintf("%d-%d", p.ReplicationFactorMin, p.ReplicationFactorMax)
}

// pinOptions lists the options that differ from those of a plain pin, except metadata.
func pinOptions(p api.Pin) string {
	var parts []string
	if p.Mode.MaxDepth() >= 0 {
		parts = append(parts, string(p.Mode))
	}
	if p.Protect {
		parts = append(parts, "protected")
	}
	if p.MaxSize > 0 {
		parts = append(parts, "at most "+p.MaxSize.String())
	}
	return joinSet(", ", append(parts, sharding(p), labelled("expires ", minute(p.ExpireAt)), labelled("priority ", string(p.Priority)),
		labelled("requires ", strings.Join(p.Require, ",")), labelled("avoids ", strings.Join(p.Avoid, ",")),
		labelled("spread by ", strings.Join(p.SpreadBy, ",")))...)
}

// pinFields has every stored option, in a form that 'pin add --from' reads.
func pinFields() []Field[api.Pin] {
	request := func(p api.Pin) api.PinOptions { return p.Sharding.Request(p.PinOptions) }
	return []Field[api.Pin]{
		{"cid", func(p api.Pin) string { return p.Cid.String() }},
		{"name", func(p api.Pin) string { return p.Name }},
		{"namespace", func(p api.Pin) string { return namespaceName(p.Namespace) }},
		{"mode", func(p api.Pin) string { return string(cmp.Or(p.Mode, api.ModeRecursive)) }},
		{"replication_factor_min", func(p api.Pin) string { return Number(p.ReplicationFactorMin) }},
		{"replication_factor_max", func(p api.Pin) string { return Number(request(p).ReplicationFactorMax) }},
		{"allocations", func(p api.Pin) string { return joinPeers(p.Allocations, ",") }},
		{"created", func(p api.Pin) string { return Timestamp(p.Timestamp) }},
		{"expire_at", func(p api.Pin) string { return exactTimestamp(p.ExpireAt) }},
		{"protect", func(p api.Pin) string { return strconv.FormatBool(p.Protect) }},
		{"priority", func(p api.Pin) string { return string(p.Priority) }},
		{"max_size", func(p api.Pin) string { return limit(uint64(p.MaxSize)) }},
		{"require", func(p api.Pin) string { return strings.Join(p.Require, ",") }},
		{"avoid", func(p api.Pin) string { return strings.Join(p.Avoid, ",") }},
		{"spread_by", func(p api.Pin) string { return strings.Join(p.SpreadBy, ",") }},
		{"metadata", func(p api.Pin) string { return jsonObject(p.Metadata) }},
		{"origins", func(p api.Pin) string { return api.PinOptions{Origins: p.Origins}.Query().Get("origins") }},
		{"shard", func(p api.Pin) string { return strconv.FormatBool(request(p).Shard) }},
		{"shard_size", func(p api.Pin) string { return limit(request(p).ShardSize) }},
		{"erasure", func(p api.Pin) string { return string(request(p).Erasure) }},
		{"user_allocations", func(p api.Pin) string { return joinPeers(p.UserAllocations, ",") }},
	}
}

// exactTimestamp is Timestamp with the fraction of a second.
func exactTimestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// limit formats a limit for CSV, or returns "" for 0, which means no limit.
func limit(n uint64) string {
	if n == 0 {
		return ""
	}
	return Number(n)
}

// OnePin writes a pin. On a terminal each property has a line.
func OnePin(s *Screen, pin api.Pin, namespaces bool) error {
	if s.Width() == 0 {
		return List(s, Values(pin), PinListing(namespaces))
	}
	properties := pinProperties(pin)
	for i, id := range pin.Allocations {
		properties = append(properties, property{firstOnly(i, "Allocated"), id.String()})
	}
	return writeProperties(s.Out, s.Width(), properties)
}

type property struct{ name, value string }

func firstOnly(i int, name string) string {
	if i > 0 {
		return ""
	}
	return name
}

// pinProperties returns the properties of a pin but its holders.
func pinProperties(p api.Pin) []property {
	properties := []property{{"CID", p.Cid.String()}, {"Name", Name(p.Name)}, {"Namespace", Name(p.Namespace)},
		{"Copies", replicaRange(p) + " wanted"}, {"Added", Timestamp(p.Timestamp)}, {"Options", pinOptions(p)}}
	for i, key := range slices.Sorted(maps.Keys(p.Metadata)) {
		properties = append(properties, property{firstOnly(i, "Metadata"), Name(key + "=" + p.Metadata[key])})
	}
	return properties
}

// writeProperties writes the properties that have a value. It does not split words, so that IDs can be copied.
func writeProperties(w io.Writer, width int, properties []property) error {
	const nameWidth = len("Namespace") + len(gap)
	var out strings.Builder
	for _, p := range properties {
		if p.value != "" {
			lines := breakWords(Sentence(p.value), width-nameWidth)
			fmt.Fprintf(&out, "%-*s%s\n", nameWidth, p.name, strings.Join(lines, "\n"+strings.Repeat(" ", nameWidth)))
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// SizedPins streams pins with their sizes, followed in text by the total.
func SizedPins(s *Screen, all iter.Seq2[api.SizedPin, error], namespaces bool) error {
	if s.Width() == 0 && !s.CSV {
		return writeSizes(s, all, namespaces)
	}
	var total sizeTotal
	counted := func(yield func(api.SizedPin, error) bool) {
		for pin, err := range all {
			if total.add(pin); !yield(pin, err) {
				return
			}
		}
	}
	if err := List(s, counted, sizeListing(namespaces)); err != nil || s.CSV {
		return err
	}
	writeWrapped(s.Out, s.Width(), func(w io.Writer) {
		if total.Pins > 0 {
			fmt.Fprintf(w, "total: %s in %s\n", humanize.IBytes(total.Bytes), pins(total.Pins))
		}
		total.writeUnknown(w)
	})
	return nil
}

func sizeListing(namespaces bool) Listing[api.SizedPin] {
	l := Listing[api.SizedPin]{Empty: noPins, Columns: []Column[api.SizedPin]{
		{Name: "NAME", Fit: Wrapped, Cell: func(p api.SizedPin) string { return Name(p.Name) }},
		{Name: "CID", Fit: OwnLine, Cell: func(p api.SizedPin) string { return p.Cid.String() }},
		{Name: "SIZE", Right: true, Cell: func(p api.SizedPin) string { return cmp.Or(formatOptional(p.Bytes, humanize.IBytes), "unknown") }},
		{Name: "BLOCKS", Right: true, Cell: func(p api.SizedPin) string { return formatOptional(p.Blocks, comma) }},
	}}
	sizes := []Field[api.SizedPin]{
		{"bytes", func(p api.SizedPin) string { return optionalNumber(p.Bytes) }},
		{"blocks", func(p api.SizedPin) string { return optionalNumber(p.Blocks) }},
	}
	for _, f := range pinFields() {
		l.Fields = append(l.Fields, Field[api.SizedPin]{f.Name, func(p api.SizedPin) string { return f.Value(p.Pin) }})
	}
	l.Fields = slices.Insert(l.Fields, 2, sizes...) // after the name, so that new fields of pins are last here too
	if namespaces {
		l.Columns = slices.Insert(l.Columns, 1, Column[api.SizedPin]{Name: "NAMESPACE", Fit: Wrapped,
			Cell: func(p api.SizedPin) string { return namespaceName(p.Namespace) }})
	}
	return l
}

// ChangeListing describes the changes of the pinset. With live, each is printed when it arrives.
func ChangeListing(live bool) Listing[api.PinChange] {
	name := func(c api.PinChange) string { return formatOptional(c.Pin, func(p api.Pin) string { return p.Name }) }
	kind := func(c api.PinChange) string {
		if c.Pin == nil {
			return "removed"
		}
		return "added"
	}
	index := func(c api.PinChange) string { return Number(c.Index) }
	cid := func(c api.PinChange) string { return c.Cid.String() }
	return Listing[api.PinChange]{Text: Change, Live: live, Empty: "no changes",
		Columns: []Column[api.PinChange]{
			{Name: "INDEX", Cell: index},
			{Name: "CHANGE", Width: len("removed"), Cell: kind},
			{Name: "CID", Fit: OwnLine, Cell: cid},
			{Name: "NAME", Fit: Wrapped, Cell: func(c api.PinChange) string { return Name(name(c)) }},
		},
		Fields: []Field[api.PinChange]{{"index", index}, {"cid", cid}, {"change", kind}, {"name", name}}}
}

// NodePinListing describes the pins of an IPFS node that the cluster does not manage.
func NodePinListing() Listing[api.NodePin] {
	cid := func(p api.NodePin) string { return p.Cid.String() }
	mode := func(p api.NodePin) string { return string(p.Mode) }
	return Listing[api.NodePin]{Text: NodePin, Empty: "the IPFS node has no pins of its own",
		Columns: []Column[api.NodePin]{
			{Name: "NAME", Fit: Wrapped, Cell: func(p api.NodePin) string { return Name(p.Name) }},
			{Name: "CID", Fit: OwnLine, Cell: cid},
			{Name: "MODE", Cell: mode},
		},
		Fields: []Field[api.NodePin]{{"cid", cid}, {"mode", mode}, {"name", func(p api.NodePin) string { return p.Name }}}}
}
