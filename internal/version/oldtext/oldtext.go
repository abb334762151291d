package oldtext

import (
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-ipfs/holdfast/api"
)

// NodeCause returns the cause of a report's NodeError.
func NodeCause(report api.PeerReport) api.AlertCause {
	switch {
	case report.NodeCause != "":
		return report.NodeCause
	case report.NodeAway:
		return api.CauseNodeUnreachable
	case strings.Contains(report.NodeError, "the IPFS node is not open"):
		return api.CauseNodeNotOpen
	}
	return api.CauseNodeFailed
}

// Cids returns the CIDs that a condition names.
func Cids(c api.Condition) api.CidList {
	if c.Detail != "" || c.Cids != "" {
		return c.Cids
	}
	var found []api.Cid
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for word := range strings.FieldsFuncSeq(c.Subject+" "+c.Message, separates) {
		if !strings.HasPrefix(word, "Qm") && !strings.HasPrefix(word, "ba") { // the forms that Cid.String writes
			continue
		}
		if id, err := api.DecodeCid(word); err == nil && !slices.Contains(found, id) {
			found = append(found, id)
		}
	}
	return api.NewCidList(found...)
}

// Limit returns the size limit that a replica exceeds, or 0 if there is none.
func Limit(replica api.PinInfoShort) api.SizeLimit {
	switch {
	case replica.Reason != api.ReasonTooLarge:
		return 0
	case replica.Limit != 0:
		return replica.Limit
	case strings.Contains(replica.Error, "max-size"):
		return api.LimitOfPin
	}
	return api.LimitOfPeer
}
