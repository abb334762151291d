package show

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// SecretStatus writes when the cluster secret was replaced, and a row for each peer.
func SecretStatus(s *Screen, status api.SecretStatus) error {
	if s.JSON {
		return JSON(s.Out, status)
	}
	if status.Rotations == 0 {
		fmt.Fprintln(s.Out, "The cluster secret has never been replaced.")
	} else {
		fmt.Fprintf(s.Out, "The cluster secret was replaced at %s (rotation %d).\n", Timestamp(status.Rotated), status.Rotations)
	}
	private := slices.ContainsFunc(status.Peers, func(p api.PeerSecret) bool { return p.SwarmKey != "" })
	err := Slice(s, status.Peers, secretListing(private))
	for _, namespace := range status.DerivedKeys {
		s.Notef("The first secret can still sign the published pinset of %s; run 'cluster-ctl --namespace %[1]s pinset rekey'.", Name(namespace))
	}
	return err
}

func secretState(p api.PeerSecret) string {
	switch {
	case p.Current:
		return "current"
	case p.Up:
		return "old"
	}
	return "unknown (peer is down)"
}

func secretListing(privateSwarm bool) Listing[api.PeerSecret] {
	label := func(p api.PeerSecret) string { return peerLabel(p.Name, p.Peer.String()) }
	swarmKey := func(p api.PeerSecret) string { return cmp.Or(Name(p.SwarmKey), "-") }
	listing := Listing[api.PeerSecret]{
		Text: func(w io.Writer, p api.PeerSecret) {
			fmt.Fprintf(w, "%s | secret: %s | swarm key: %s\n", label(p), secretState(p), swarmKey(p))
		},
		Columns: []Column[api.PeerSecret]{{Name: "PEER", Fit: Wrapped, Cell: label}, {Name: "SECRET", Cell: secretState}},
	}
	if privateSwarm {
		listing.Columns = append(listing.Columns, Column[api.PeerSecret]{Name: "SWARM KEY", Cell: swarmKey})
	}
	return listing
}
