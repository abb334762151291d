package show

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// shortIDLength is the length of an abbreviated peer ID. The first 8 characters are the same in most IDs.
const shortIDLength = 14

// peerLabel returns a peer's name, or the start of its ID if it has none. Commands accept both.
func peerLabel(name, id string) string { return cmp.Or(Name(name), id[:min(len(id), shortIDLength)]) }

// minute formats a time for a table, whose header says that it is in UTC.
func minute(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04")
}

func comma(n uint64) string { return humanize.Comma(int64(n)) }

func decimal(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

func optionalNumber(n *uint64) string { return formatOptional(n, Number) }

func optionalTime(t *time.Time) string { return formatOptional(t, Timestamp) }

func namespaceName(name string) string { return cmp.Or(name, api.DefaultNamespace) }

func joinPeers(ids []peer.ID, separator string) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = id.String()
	}
	return strings.Join(texts, separator)
}

// joinSet joins the parts that are not empty.
func joinSet(separator string, parts ...string) string {
	var set []string
	for _, part := range parts {
		if part != "" {
			set = append(set, part)
		}
	}
	return strings.Join(set, separator)
}

// labelled returns label followed by value, or "" if value is empty.
func labelled(label, value string) string {
	if value == "" {
		return ""
	}
	return label + value
}
