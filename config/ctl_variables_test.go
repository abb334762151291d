package config

import "testing"

// A peer may start from a shell that selects a cluster for cluster-ctl.
func TestSelectedClusterIsNoUnknownSetting(t *testing.T) {
	if remarks, err := CheckEnvironment([]string{"CLUSTER_CTL_CLUSTER=prod"}); len(remarks) > 0 || err != nil {
		t.Errorf("%q, %v", remarks, err)
	}
}
