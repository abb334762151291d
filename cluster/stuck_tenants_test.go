package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Content that a tenant never supplied is the tenant's problem. Content that the cluster had is the cluster's.
func TestStuckAlertOfTenants(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		w.pin("a", 1, api.PinOptions{})
		if err := w.add("a", 2, 100); err != nil {
			t.Fatal(err)
		}
		w.makeUnfetchable(1, 2)
		defer w.lead()()
		time.Sleep(2 * time.Minute)
		messages := map[bool]string{}
		for _, alert := range w.cluster.Alerts() {
			if alert.Name == api.AlertStuck {
				messages[alert.Tenant] = alert.Message
				if alert.Count != 1 || len(alert.Cids.All()) != 1 || alert.Cids.Contains(testCid(1)) != alert.Tenant {
					t.Errorf("the fields are %+v", alert)
				}
			}
		}
		for tenant, i := range map[bool]int{true: 1, false: 2} {
			if !strings.Contains(messages[tenant], ": 1 ("+testCid(i).String()+")") {
				t.Errorf("the alert with Tenant %t is %q", tenant, messages[tenant])
			}
		}
	})
}
