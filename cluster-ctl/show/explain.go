package show

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// releaseReasons explain why a former holder no longer has a pin.
var releaseReasons = map[api.RepairReason]string{
	"":                "it was replaced, or the pin was over-replicated",
	api.RepairLost:    "it was removed from the cluster",
	api.RepairDrain:   "it was being drained",
	api.RepairBalance: "a rebalance moved the pin",
}

// Explanation writes why a pin is allocated as it is, with three lines per peer.
func Explanation(w io.Writer, e api.Explanation) {
	Pin(w, e.Pin)
	writeConstraint(w, "requires", e.Pin.Require)
	writeConstraint(w, "avoids", e.Pin.Avoid)
	writeConstraint(w, "is spread by", e.Pin.SpreadBy)
	fmt.Fprintf(w, "%s\n", Sentence(e.Summary))
	for _, p := range e.Peers {
		mark := " "
		if p.Allocated {
			mark = "*"
		}
		name := cmp.Or(p.PeerName, p.Peer.String())
		fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("%s %-20s score %3d  %s", mark, Name(name), p.Score, Tags(p.Tags)), " "))
		fmt.Fprintf(w, "    > %s\n    > %s\n", Sentence(p.Why), Sentence(p.Does))
	}
	writeFormerHolders(w, e)
}

func writeFormerHolders(w io.Writer, e api.Explanation) {
	for _, f := range e.Former {
		why, known := releaseReasons[f.Reason]
		if !known { // from a newer version
			why = string(f.Reason)
		}
		fmt.Fprintf(w, "%s held it until %s: %s\n", Name(cmp.Or(f.PeerName, f.Peer.String())), utc(f.Until), Sentence(why))
	}
}

func writeConstraint(w io.Writer, what string, tags []string) {
	if len(tags) > 0 {
		fmt.Fprintf(w, "it %s %s\n", what, Name(strings.Join(tags, ",")))
	}
}
