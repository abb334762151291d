package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// fixedEvents streams those of its events that a query selects.
type fixedEvents []api.Event

func (f fixedEvents) StreamEvents(_ context.Context, q api.EventQuery) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, e := range f {
			data, err := json.Marshal(e)
			if q.Selects(&e) && e.ID.Compare(q.After) > 0 && !yield(fmt.Appendf(nil, "id: %s\ndata: %s\n\n", e.ID, data), err) {
				return
			}
		}
	}
}

func TestEventsCommand(t *testing.T) {
	events := fixedEvents{
		{Type: api.EventPinFailed, Namespace: "acme", Name: "=a|b\x1b[2J", Reason: "no_providers", Message: "not\nfound"},
		{Type: api.EventQuotaWarning, Namespace: "acme", Quota: "max_bytes", Used: 950, Limit: 1024},
		{Type: api.EventPeerState, PeerName: "peer1", State: api.PeerDown, Previous: api.PeerUp},
		{Type: api.EventRepairFinished, Reason: "lost", Pins: 2},
	}
	for i := range events {
		events[i].ID, events[i].Time = api.EventID{Cluster: 1, Index: uint64(i + 1)}, time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	}
	server := httptest.NewServer(restapi.New(&fake.Service{}, nil, restapi.Config{Events: events}))
	defer server.Close()
	for _, c := range []struct {
		args  string
		code  int
		lines int
		text  string
	}{
		{"--oldest --limit 1", exitOK, 1, `00000001000000000000000100000000 | 2030-01-31T12:00:00Z | pin.failed | acme | - | "=a|b\x1b[2J", no_providers | `},
		{"--type quota --type peer", exitOK, 2, "| max_bytes, 950 B of 1.0 KiB\n"},
		{"--after " + events[1].ID.String(), exitOK, 2, "| peer.state | - | - | peer1, down (was up)\n"},
		{"--type repair.finished", exitOK, 1, "| lost, 2 pins moved\n"},
		{"--enc csv --type quota", exitOK, 2, ",quota.warning,acme,,,,,max_bytes,950,1024,,,,,,,,,\n"},
		{"--enc csv --type repair", exitOK, 2, ",repair.finished,,,,,,,,,,,,,,,2,lost,\n"},
		{"--type pinned", exitLocalError, 1, "unknown event type"},
		{"--after=", exitLocalError, 1, "--after is empty"},
		{"--no-follow", exitLocalError, 1, "would print nothing"},
	} {
		var out bytes.Buffer
		p := &program{Screen: show.Screen{Out: &out, Err: &out}}
		code := p.run(t.Context(), append([]string{"cluster-ctl", "--host", server.URL, "events"}, strings.Fields(c.args)...))
		if got := out.String(); code != c.code || strings.Count(got, "\n") != c.lines || !strings.Contains(got, c.text) || strings.Contains(got, "\x1b") {
			t.Errorf("%s: exit code %d, output %q", c.args, code, got)
		}
	}
}
