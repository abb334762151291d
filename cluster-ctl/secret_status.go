package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// printSecretStatus writes when the cluster secret was replaced, and a row for each peer.
func printSecretStatus(s *show.Screen, status api.SecretStatus) error {
	if s.JSON {
		return show.JSON(s.Out, status)
	}
	if status.Rotations == 0 {
		fmt.Fprintln(s.Out, "The cluster secret has never been replaced.")
	} else {
		fmt.Fprintf(s.Out, "The cluster secret was replaced at %s (rotation %d).\n", show.Timestamp(status.Rotated), status.Rotations)
	}
	private := slices.ContainsFunc(status.Peers, func(p api.PeerSecret) bool { return p.SwarmKey != "" })
	err := show.Slice(s, status.Peers, secretListing(private))
	for _, namespace := range status.DerivedKeys {
		s.Notef("The first secret can still sign the published pinset of %s; run 'cluster-ctl --namespace %[1]s pinset rekey'.", show.Name(namespace))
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

func secretListing(privateSwarm bool) show.Listing[api.PeerSecret] {
	label := func(p api.PeerSecret) string { return cmp.Or(show.Name(p.Name), p.Peer.String()) }
	swarmKey := func(p api.PeerSecret) string { return cmp.Or(show.Name(p.SwarmKey), "-") }
	listing := show.Listing[api.PeerSecret]{
		Text: func(w io.Writer, p api.PeerSecret) {
			fmt.Fprintf(w, "%s | secret: %s | swarm key: %s\n", label(p), secretState(p), swarmKey(p))
		},
		Columns: []show.Column[api.PeerSecret]{{Name: "PEER", Fit: show.Wrapped, Cell: label}, {Name: "SECRET", Cell: secretState}},
	}
	if privateSwarm {
		listing.Columns = append(listing.Columns, show.Column[api.PeerSecret]{Name: "SWARM KEY", Cell: swarmKey})
	}
	return listing
}
