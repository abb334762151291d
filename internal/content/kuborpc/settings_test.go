package kuborpc

import (
	"strings"
	"testing"
)

func TestHintsNameTheSwarmSettings(t *testing.T) {
	for key, want := range map[string]string{"Addresses.AppendAnnounce": "ipfs.append_announce", "Addresses.NoAnnounce": "ipfs.filter_private",
		"Swarm.AddrFilters": "ipfs.filter_private", "Swarm.DisableNatPortMap": "ipfs.port_mapping"} {
		if got := howToSet(key); !strings.Contains(got, want) {
			t.Errorf("%s: %s", key, got)
		}
	}
}
