package daemon

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// Package node tests what the node does with these values.
func TestNetworkSettingsReachTheNode(t *testing.T) {
	for _, test := range []struct {
		key, value   string
		swarm        nodeseam.Swarm
		httpNetworks string
	}{
		{"ipfs.filter_private", "true", nodeseam.Swarm{FilterPrivate: true}, "[]"},
		{"ipfs.port_mapping", "false", nodeseam.Swarm{NoPortMapping: true}, "[]"},
		{"ipfs.append_announce", "/ip4/203.0.113.1", nodeseam.Swarm{AppendAnnounce: []string{"/ip4/203.0.113.1"}}, "[]"},
		{"ipfs.http_private_networks", "10.1.0.0/16", nodeseam.Swarm{}, "[10.1.0.0/16]"},
	} {
		effective, err := config.Load("", func(string) (string, bool) { return "", false }, map[string]string{test.key: test.value})
		if err != nil {
			t.Fatal(err)
		}
		d := &Daemon{health: sickness.NewLocal(), opts: Options{Config: effective.Config}}
		if got := d.nodeCluster(nil); !reflect.DeepEqual(got.Swarm, test.swarm) || fmt.Sprint(got.HTTPNetworks) != test.httpNetworks {
			t.Errorf("with %s=%s the node gets %+v and the HTTP networks %v", test.key, test.value, got.Swarm, got.HTTPNetworks)
		}
	}
}

func TestOnlyTheSettingConvertsAnAdoptedRepository(t *testing.T) {
	for want, flags := range map[bool]map[string]string{false: nil, true: {"ipfs.convert_repo": "true"}} {
		effective, err := config.Load("", func(string) (string, bool) { return "", false }, flags)
		d := &Daemon{health: sickness.NewLocal(), opts: Options{Config: effective.Config}}
		if err != nil || d.nodeCluster(nil).ConvertRepo != want {
			t.Errorf("with %v, the node does not get %t: %v", flags, want, err)
		}
	}
}
