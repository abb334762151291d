package restapi_test

import (
	"errors"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The monitoring responses are what IPFS Cluster clients parse.
func TestObserverJSON(t *testing.T) {
	service := exampleService()
	for name, target := range map[string]string{"graph": "/health/graph", "bandwidth": "/health/bandwidth",
		"metric_names": "/monitor/metrics", "metrics": "/monitor/metrics/tag:zone"} {
		resp, body := ask(t, service, "GET", target, "", "")
		if resp.StatusCode != 200 {
			t.Errorf("%s: %d %s", target, resp.StatusCode, body)
		}
		golden(t, name, body)
	}
}

func TestObserverFails(t *testing.T) {
	service := exampleService()
	service.OnConnectGraph = func() (api.ConnectGraph, error) { return api.ConnectGraph{}, errors.New("no") }
	service.OnMetrics = func(string) ([]api.Metric, error) { return nil, errors.New("no") }
	for _, target := range []string{"/health/graph", "/monitor/metrics/numpin"} {
		if resp, body := ask(t, service, "GET", target, "", ""); resp.StatusCode != 500 {
			t.Errorf("%s: %d %s", target, resp.StatusCode, body)
		}
	}
}
