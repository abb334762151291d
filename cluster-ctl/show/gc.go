package show

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// GC writes the CIDs that garbage collection removed on each peer.
func GC(w io.Writer, gc api.GlobalRepoGC) {
	for _, id := range slices.Sorted(maps.Keys(gc.PeerMap)) {
		p := gc.PeerMap[id]
		peerName := cmp.Or(p.PeerName, id)
		if p.Error != "" {
			fmt.Fprintf(w, "%-15s | ERROR: %s\n", Name(peerName), Sentence(p.Error))
		} else {
			fmt.Fprintf(w, "%-15s\n", Name(peerName))
		}
		if len(p.Keys) == 0 {
			continue
		}
		fmt.Fprintln(w, "  > CIDs:")
		for _, k := range p.Keys {
			if k.Error != "" {
				fmt.Fprintf(w, "    - ERROR: %s\n", Sentence(k.Error))
				continue
			}
			fmt.Fprintf(w, "    - %s\n", k.Key)
		}
	}
}

// GCResult is like GC. On a terminal it omits the peers that have nothing to add to their progress lines.
func GCResult(s *Screen, gc api.GlobalRepoGC) error {
	if s.Width() > 0 {
		gc.PeerMap = maps.Clone(gc.PeerMap)
		maps.DeleteFunc(gc.PeerMap, func(_ string, p api.RepoGC) bool { return p.Error == "" && len(p.Keys) == 0 })
	}
	return One(s, gc, GC)
}

// progressNameWidth limits a peer's name in a line that is overwritten, which must not wrap.
const progressNameWidth = 24

// Following passes GC steps through. In text mode it also reports on stderr which peer is running
// GC, how much it has freed, and which peer is next.
func (s *Screen) Following(steps iter.Seq2[api.RepoGCStep, error]) iter.Seq2[api.RepoGCStep, error] {
	if s.JSON {
		return steps
	}
	return func(yield func(api.RepoGCStep, error) bool) {
		var waiting []string
		at := ""
		for step, err := range steps {
			peerName := gcPeerName(step)
			switch {
			case err != nil:
			case step.State == api.GCWaiting:
				waiting = append(waiting, peerName)
			case step.State == api.GCCollecting && at != peerName:
				at, waiting = peerName, slices.DeleteFunc(waiting, func(name string) bool { return name == peerName })
				s.Notef("running GC on %s%s", peerName, nextPeers(waiting))
			case step.State == api.GCCollecting && s.Terminal && step.Blocks == 0:
				fmt.Fprintf(s.Err, "\r%s: finding the blocks to keep\x1b[K", Truncate(peerName, progressNameWidth))
			case step.State == api.GCCollecting && s.Terminal:
				fmt.Fprintf(s.Err, "\r%s: %s so far\x1b[K", Truncate(peerName, progressNameWidth), freed(step))
			case step.Error != "" && step.Blocks == 0 && s.Terminal:
				fmt.Fprint(s.Err, "\r\x1b[K")
				s.Notef("%s: failed", peerName)
			case step.State != api.GCCollecting:
				if s.Terminal {
					fmt.Fprint(s.Err, "\r\x1b[K")
				}
				s.Notef("%s: %s", peerName, freed(step))
				s.noteKept(peerName, step.Outcome)
			}
			if !yield(step, err) {
				return
			}
		}
	}
}

func gcPeerName(step api.RepoGCStep) string {
	return Name(cmp.Or(step.PeerName, step.Peer.String()))
}

// nextPeers names the next waiting peer and counts the rest.
func nextPeers(waiting []string) string {
	switch len(waiting) {
	case 0:
		return ""
	case 1:
		return ", then " + waiting[0]
	}
	return fmt.Sprintf(", then %s and %d more", waiting[0], len(waiting)-1)
}

func freed(step api.RepoGCStep) string {
	text := english.Plural(int(step.Blocks), "block", "") + " removed"
	if step.Outcome != nil {
		return text + ", " + humanize.IBytes(step.Outcome.Freed) + " freed"
	}
	if step.Bytes > 0 || step.Blocks == 0 { // peers of earlier versions do not report bytes
		text += ", " + humanize.IBytes(step.Bytes) + " freed"
	}
	return text
}

func (s *Screen) noteKept(peerName string, outcome *api.GCOutcome) {
	if outcome == nil {
		return
	}
	for _, kept := range outcome.Kept {
		s.Notef("%s: %s kept for %s", peerName, humanize.IBytes(kept.Bytes), Sentence(kept.For))
	}
}
