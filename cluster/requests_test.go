package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A pin with one replica lowers the replication of another claim only if that left it to the cluster, is a
// Pinning Service API request of the same namespace, and loses nothing else. Otherwise its owner is warned.
func TestPinAfterRequest(t *testing.T) {
	const request = "0123456789abcdef"
	tenants(t, 3, func(c *Config) { c.DefaultMin, c.DefaultMax = 2, 2 }, func(t *testing.T, w *tenantWorld) {
		for i, test := range []struct {
			name, namespace, key string
			options              api.PinOptions
			expiry               time.Time
			replicas             int
			warns                bool
		}{
			{name: "default replication", namespace: "a", key: request, replicas: 1},
			{name: "explicit replication", namespace: "a", key: request, options: factors(2, 2), replicas: 2, warns: true},
			{name: "expiring pin", namespace: "a", key: request, expiry: time.Now().AddDate(50, 0, 0), replicas: 2, warns: true},
			{name: "follow", namespace: "a", key: "follow0123456789", replicas: 2, warns: true},
			{name: "other namespace", namespace: "b", key: request, replicas: 2},
		} {
			w.write(test.namespace, api.PinRequest{Cid: testCid(i), Claim: test.key, Options: test.options})
			options := factors(1, 1)
			options.ExpireAt = test.expiry
			got, pin := w.pin("a", i, options), w.get(testCid(i))
			if pin.ReplicationFactorMax != test.replicas || !pin.ExpireAt.IsZero() || strings.Contains(got.Warning, "replication") != test.warns {
				t.Errorf("%s: the pin is %+v, with the warning %q", test.name, pin, got.Warning)
			}
		}
	})
}
