package observing

import (
	"context"
	"errors"
	"iter"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

var now = time.Unix(1000, 0)

// world is a fake cluster.
type world struct {
	ids   []api.ID
	views []api.PeerView
	links map[peer.ID][]peer.ID // no entry: the peer does not answer
	fail  error
}

func (w *world) Peers(context.Context) iter.Seq2[api.ID, error] {
	return func(yield func(api.ID, error) bool) {
		for _, id := range w.ids {
			if !yield(id, nil) {
				return
			}
		}
		if w.fail != nil {
			yield(api.ID{}, w.fail)
		}
	}
}

func (w *world) Count(_ context.Context, filter api.PinFilter) (uint64, error) {
	return uint64(len(filter.Peer)), w.fail
}

func (w *world) View() []api.PeerView { return w.views }

func (w *world) ConnectedNodes(_ context.Context, to peer.ID) ([]peer.ID, error) {
	links, known := w.links[to]
	if !known {
		return nil, errors.New("no answer")
	}
	return links, nil
}

func (w *world) observer() *Observer {
	return New(Deps{Self: "a", Cluster: w, Reports: w, Nodes: w, Wall: func() time.Time { return now }})
}

func TestConnectGraph(t *testing.T) {
	w := &world{
		ids: []api.ID{{ID: "a", PeerName: "first", Reachable: []peer.ID{"b"}, IPFS: api.IPFSID{ID: "na"}},
			{ID: "b", PeerName: "second", IPFS: api.IPFSID{ID: "nb"}}, {ID: "c", PeerName: "dead", Error: "no answer"}},
		links: map[peer.ID][]peer.ID{"a": {"nb", "stranger"}}, // b runs an earlier version
	}
	graph, err := w.observer().ConnectGraph(t.Context())
	text := func(id peer.ID) string { return id.String() }
	want := api.ConnectGraph{ClusterID: text("a"), PeerNames: map[string]string{text("a"): "first", text("b"): "second", text("c"): "dead"},
		NodeLinks: map[string][]peer.ID{text("na"): {"nb", "stranger"}}, PeerLinks: map[string][]peer.ID{text("a"): {"b"}, text("b"): {}},
		Trusted: map[string]bool{text("a"): true, text("b"): true, text("c"): true}, NodesOfPeers: map[string]peer.ID{text("a"): "na", text("b"): "nb"}}
	if err != nil || !reflect.DeepEqual(graph, want) {
		t.Errorf("got  %+v, %v\nwant %+v", graph, err, want)
	}
	w.fail = errors.New("the pinset cannot be read")
	if _, err := w.observer().ConnectGraph(t.Context()); !errors.Is(err, w.fail) {
		t.Errorf("got %v", err)
	}
}

func TestMetrics(t *testing.T) {
	view := func(id peer.ID, state api.PeerState, change func(*api.PeerView)) api.PeerView {
		v := api.PeerView{State: state, Silent: 2 * time.Second, Report: api.PeerReport{Peer: id, Name: "first", IPFS: "n", FreeBytes: 10, RepoBytes: 20, PinQueue: 3}}
		if change != nil {
			change(&v)
		}
		return v
	}
	w := &world{views: []api.PeerView{
		view("a", api.PeerUp, func(v *api.PeerView) { v.Report.Tags = map[string]string{"zone": "eu"} }),
		view("bb", api.PeerSuspect, func(v *api.PeerView) { v.Report.NodeError = "broken" }),
		view("c", api.PeerDown, func(v *api.PeerView) { v.Report.Tags = map[string]string{"old": "x"} }),
		view("d", api.PeerUp, func(v *api.PeerView) { v.Report.IPFS = "" }), // it has not reported yet
		view("e", api.PeerUnknown, nil),
	}}
	o := w.observer()
	if names := o.MetricNames(); !slices.Equal(names, []string{"freespace", "numpin", "ping", "pinqueue", "reposize", "tag:zone"}) {
		t.Errorf("the names are %v", names)
	}
	metric := func(id peer.ID, name, value string, weight int64) api.Metric {
		return api.Metric{Name: name, Peer: id, Value: value, Weight: weight, Valid: true, ReceivedAt: now.Add(-2 * time.Second).UnixNano(), Expire: now.Add(6 * time.Second).UnixNano()}
	}
	zone := metric("a", "tag:zone", "eu", 0)
	zone.Partitionable = true
	who := `{"peer_name":"first","ipfs_id":"` + peer.ID("n").String() + `","ipfs_addresses":[]}`
	for name, want := range map[string][]api.Metric{
		"freespace": {metric("a", "freespace", "10", 10)},
		"reposize":  {metric("a", "reposize", "20", -20)},
		"pinqueue":  {metric("a", "pinqueue", "3", -3), metric("bb", "pinqueue", "3", -3)},
		"numpin":    {metric("a", "numpin", "1", 0), metric("bb", "numpin", "2", 0)},
		"ping":      {metric("a", "ping", who, 0), metric("bb", "ping", who, 0)},
		"tag:zone":  {zone}, "tag:old": {}, "zone": {}, "nobody's": {},
	} {
		if got, err := o.Metrics(t.Context(), name); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\ngot  %+v, %v\nwant %+v", name, got, err, want)
		}
	}
	w.fail = errors.New("the pinset cannot be read")
	if _, err := o.Metrics(t.Context(), "numpin"); !errors.Is(err, w.fail) {
		t.Errorf("got %v", err)
	}
}
