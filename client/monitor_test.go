package client_test

import (
	"net/http/httptest"
	"reflect"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestObserver(t *testing.T) {
	a := peerA.String()
	graph := api.ConnectGraph{ClusterID: a, PeerNames: map[string]string{a: "a"}, NodeLinks: map[string][]peer.ID{a: {peerB}}, PeerLinks: map[string][]peer.ID{a: {}},
		Trusted: map[string]bool{a: true}, NodesOfPeers: map[string]peer.ID{a: peerB}}
	metrics := []api.Metric{{Name: "tag:a/b c", Peer: peerA, Value: "x", Valid: true, Partitionable: true, Expire: 2, ReceivedAt: 1}}
	bandwidth := map[string]api.Bandwidth{"": {TotalIn: 1, RateOut: 0.5}}
	service := &fake.Service{
		OnConnectGraph: func() (api.ConnectGraph, error) { return graph, nil },
		OnMetricNames:  func() []string { return []string{"tag:a/b c"} },
		OnMetrics: func(name string) ([]api.Metric, error) {
			if name != "tag:a/b c" {
				return nil, api.Errorf(api.CodeInvalid, "asked for %q", name)
			}
			return metrics, nil
		},
		OnBandwidth: func() map[string]api.Bandwidth { return bandwidth },
	}
	server := httptest.NewServer(restapi.New(service, service, restapi.Config{Observer: service}))
	defer server.Close()
	c := connect(t, client.Config{Addrs: []string{server.URL}})
	if got, err := c.Observe().ConnectGraph(t.Context()); err != nil || !reflect.DeepEqual(got, graph) {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := c.Observe().Bandwidth(t.Context()); err != nil || !reflect.DeepEqual(got, bandwidth) {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := c.Observe().MetricNames(t.Context()); err != nil || !reflect.DeepEqual(got, []string{"tag:a/b c"}) {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := c.Observe().Metrics(t.Context(), "tag:a/b c"); err != nil || !reflect.DeepEqual(got, metrics) {
		t.Errorf("%+v, %v", got, err)
	}
}
