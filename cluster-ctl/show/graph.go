package show

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// dotGraph builds a Graphviz graph. As in ipfs-cluster-ctl, node names are a number prefixed by T
// (trusted peer), C (other peer) or I (IPFS node).
type dotGraph struct {
	graph api.ConnectGraph
	names map[string]string // node names by ID
	edges []string
}

// Graph writes the peers and their IPFS nodes in the DOT language. If outside is set, it includes
// IPFS nodes that belong to no peer.
func Graph(w io.Writer, graph api.ConnectGraph, outside bool) {
	d := dotGraph{graph: graph, names: map[string]string{}}
	fmt.Fprintln(w, "digraph cluster {")
	d.peers(w)
	d.nodes(w, outside)
	for id, others := range graph.PeerLinks {
		d.link(id, others...)
	}
	for id, node := range graph.NodesOfPeers {
		d.link(id, node)
	}
	for id, others := range graph.NodeLinks {
		d.link(id, others...)
	}
	slices.Sort(d.edges)
	fmt.Fprintf(w, "%s}\n", strings.Join(d.edges, ""))
}

func (d *dotGraph) peers(w io.Writer) {
	for i, id := range slices.Sorted(maps.Keys(d.graph.PeerNames)) {
		letter := "C"
		if d.graph.Trusted[id] {
			letter = "T"
		}
		d.names[id] = fmt.Sprint(letter, i)
		fmt.Fprintf(w, "  %s [label=%s shape=box]\n", d.names[id], label(d.graph.PeerNames[id], id))
	}
}

func (d *dotGraph) nodes(w io.Writer, outside bool) {
	owners := map[string]string{}
	for id, node := range d.graph.NodesOfPeers {
		owners[node.String()] = " of " + d.graph.PeerNames[id]
	}
	drawn := slices.Collect(maps.Keys(owners))
	if outside {
		for _, links := range d.graph.NodeLinks {
			for _, other := range links {
				drawn = append(drawn, other.String())
			}
		}
	}
	slices.Sort(drawn)
	for i, id := range slices.Compact(drawn) {
		d.names[id] = fmt.Sprint("I", i)
		fmt.Fprintf(w, "  %s [label=%s]\n", d.names[id], label("IPFS"+owners[id], id))
	}
}

// link adds edges from one node to others, skipping nodes that are not in the graph.
func (d *dotGraph) link(from string, to ...peer.ID) {
	for _, other := range to {
		if start, end := d.names[from], d.names[other.String()]; start != "" && end != "" {
			d.edges = append(d.edges, "  "+start+" -> "+end+"\n")
		}
	}
}

// label returns a quoted label: the title above the abbreviated ID.
func label(title, id string) string {
	short := id
	if len(id) > 8 {
		short = id[:2] + "*" + id[len(id)-6:]
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(Name(title)) + `\n` + short + `"`
}
