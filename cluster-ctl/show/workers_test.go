package show

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestWorkerErrorsStayText(t *testing.T) {
	now := time.Unix(1000, 0)
	peers := []api.PeerWorkers{
		{PeerName: "a", Time: now, Workers: []api.Worker{{Name: "backups", State: api.WorkerFailing,
			LastSuccess: now.Add(-90 * time.Second), LastFailure: now, LastError: "disk\x1b[2J\nfull"}}},
		{PeerName: "b", Error: "unreachable\x1b[2J"},
	}
	for want, s := range map[string]*Screen{
		"a | backups | failing | last success: 1970-01-01T00:15:10Z | last error: 1970-01-01T00:16:40Z disk": {},
		"1m30s ago":    {Columns: func() int { return 80 }},
		`"last_error"`: {JSON: true},
	} {
		var out strings.Builder
		s.Out = &out
		err := Workers(s, peers)
		if got := out.String(); err != nil || !strings.Contains(got, want) || !strings.Contains(got, "unreachable") ||
			strings.Contains(got, "\x1b") || strings.Contains(got, "\nfull") {
			t.Errorf("got %q, %v; want %q and no control characters", got, err, want)
		}
	}
}
