//go:build e2e

package e2e

import (
	"net/http"
	"strings"
)

// Every way to unpin removes only the request that a requestid names, and fails once that is gone.
func unpinByRequestID(c inputCluster) {
	one := newOneCID(c.peers[1], "two requests")
	one.send("proxy POST /api/v0/block/put FILE")
	run := func(line string) string {
		if strings.Contains(line, "ctl2") {
			return c.sh(strings.ReplaceAll(line, "REQUEST", one.requestID) + " || echo failed")
		}
		return one.send(line).body
	}
	for _, test := range []struct{ unpin, failure string }{
		{"rest DELETE /pins/REQUEST", "not_found"},
		{"rest DELETE /pins/ipfs/REQUEST/", "not_found"},
		{`rest POST /pins {"unpin":"REQUEST"}`, "not_found"},
		{"proxy POST /api/v0/pin/rm?arg=REQUEST", "not pinned"},
		{"ctl2 pin rm --no-status --wait --wait-timeout 5s ipfs://REQUEST", "failed"},
		{"echo REQUEST | ctl2 pin rm --wait --wait-timeout 5s --from - >/dev/null", "failed"},
		{`printf 'name,cid\na,REQUEST' | ctl2 pin rm --from - >/dev/null`, "failed"},
		{"proxy POST /api/v0/pin/update?arg=REQUEST&arg=bafkqaalb", "error"},
	} {
		one.send(pinsvcCreate)
		other := one.requestID
		one.send(pinsvcCreate)
		if preview := run("ctl2 pin rm --dry-run REQUEST"); !strings.Contains(preview, "still pinned") {
			c.Errorf("the dry run: %s", preview)
		}
		if first, second := run(test.unpin), run(test.unpin); strings.Contains(first, test.failure) || !strings.Contains(second, test.failure) {
			c.Errorf("%s: %s\nand again: %s", test.unpin, first, second)
		}
		for _, line := range []string{"pinsvc GET /pins/REQUEST", "rest DELETE /pins/REQUEST?dry-run=true", "rest DELETE /pins/REQUEST"} {
			if got := one.send(line); got.status != http.StatusNotFound {
				c.Errorf("%s, then %s: %+v", test.unpin, line, got)
			}
		}
		if got := one.send("rest DELETE /pins/" + other); got.status != http.StatusOK {
			c.Errorf("%s removed another request: %+v", test.unpin, got)
		}
	}
	// A replaced request keeps its content while the replacement is missing.
	one.send(pinsvcCreate)
	replaced := one.requestID
	one.send(`pinsvc POST /pins/REQUEST {"cid":"` + newOneCID(one.peer, "nowhere").cid.String() + `"}`)
	if got := one.send("rest DELETE /pins/" + replaced); got.status != http.StatusNotFound {
		c.Errorf("deleting a replaced request: %+v", got)
	}
	one.send(pinsvcDelete)
}
