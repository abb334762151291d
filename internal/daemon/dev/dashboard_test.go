package dev

import (
	"net/http"
	"path"
	"testing"
)

func TestDashboardSetting(t *testing.T) {
	for setting, want := range map[string]int{"true": http.StatusOK, "false": http.StatusNotFound} {
		t.Run(setting, func(t *testing.T) {
			p := startPeersWith(t, 1, freeShift(t, 1), map[string]string{"CLUSTER_RESTAPI_DASHBOARD": setting})[0]
			url := "http://127.0.0.1:" + path.Base(p.REST) + "/ui/"
			response := must(http.Get(url))(t)
			defer response.Body.Close()
			if response.StatusCode != want || (p.Dashboard == url) != (want == http.StatusOK) {
				t.Errorf("%s has the status %d, and the peer's dashboard is %q", url, response.StatusCode, p.Dashboard)
			}
		})
	}
}
