package state_test

import (
	"math"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Stored values and commands are decoded without a copy. Nothing that a pinset keeps or returns may point into a
// command or into Pebble's buffers. The golden commands store every kind of record.
func TestNothingAliasesBuffers(t *testing.T) {
	for version, commands := range goldenCommands(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			fs, reference := vfs.NewMem(), open(t, vfs.NewMem(), "pinset")
			p := open(t, fs, "pinset")
			for i, c := range commands {
				encoded := c.command.Encode()
				apply(t, reference, uint64(i+1), c.command.Encode())
				apply(t, p, uint64(i+1), encoded)
				clear(encoded)
				same(t, "in memory after "+c.name, readCached(p), readCached(reference))
				if err := p.Close(); err != nil {
					t.Fatal(err)
				}
				p = open(t, fs, "pinset")
				stored := readStored(t, p)
				var before int
				if !raced { // with the race detector, Pebble gives some iterators copies, and overwrites those itself
					before = must(p.InvertBuffers())
				}
				same(t, "loaded after "+c.name, readCached(p), readCached(reference))
				same(t, "read after "+c.name, stored, readStored(t, reference))
				if !raced && must(p.InvertBuffers()) == before {
					t.Fatal("the test has changed copies, not Pebble's buffers")
				}
			}
		})
	}
}

// cachedReads is what a pinset answers from memory.
type cachedReads struct {
	Cluster    string
	Members    []api.Member
	Namespaces []api.Namespace
	Rebalance  api.RebalanceOrder
	Policy     api.PolicyOrder
}

func readCached(p *state.Pinset) cachedReads {
	return cachedReads{p.ClusterID(), must(p.Members()), p.Namespaces(), p.Rebalance(), p.Policy()}
}

// storedReads is what a pinset answers from its database.
type storedReads struct {
	Pins     []api.Pin
	Claims   []api.Claim
	Changes  []api.Change
	Tokens   []api.StoredToken
	Audit    []api.AuditRecord
	Events   []api.Event
	Awaited  []state.AwaitedPin
	Webhooks []api.StoredWebhook
	Failures []state.WebhookFailure
	Records  []state.Record
	Secrets  []state.Secret
}

func readStored(t *testing.T, p *state.Pinset) storedReads {
	out := storedReads{
		Pins:     list(t, p, api.PinFilter{}),
		Claims:   all(t, p.ClaimsAfter(api.Claim{})),
		Tokens:   all(t, p.APITokens(api.AllNamespaces)),
		Audit:    all(t, p.Audit(t.Context(), api.AuditQuery{Since: time.Unix(0, 0)})),
		Events:   must(p.Ongoing()),
		Awaited:  all(t, p.AwaitedPins(api.EventID{}, p.LastEvent())),
		Webhooks: all(t, p.Webhooks(api.AllNamespaces)),
		Records:  all(t, p.Records("", api.AllNamespaces)),
	}
	out.Changes, _ = p.Changes(0)
	events, _, err := p.Events(p.EventFloor(), api.EventFilter{Namespace: api.AllNamespaces}, math.MaxInt32)
	out.Events = append(out.Events, must(events, err)...)
	for _, pin := range out.Pins {
		one, _, err := p.Get(pin.Cid.Cid)
		many := make([]api.Pin, 1)
		out.Pins = append(out.Pins, must(one, err), must(many, p.GetMany([]cid.Cid{pin.Cid.Cid}, many))[0])
		out.Claims = append(out.Claims, must(p.ClaimsOn(pin.Cid.Cid))...)
	}
	for _, namespace := range p.Namespaces() {
		filter := api.PinFilter{Namespace: namespace.Name}
		out.Pins = append(out.Pins, all(t, p.ByTime(t.Context(), filter, true))...)
		out.Claims = append(out.Claims, all(t, p.NewestClaims(t.Context(), filter))...)
	}
	for _, webhook := range out.Webhooks {
		out.Failures = append(out.Failures, all(t, p.WebhookFailures(webhook.Namespace, webhook.ID))...)
	}
	for _, record := range out.Records {
		_, secret, err := p.RecordSecret(record.RecordKey)
		out.Secrets = append(out.Secrets, must(secret, err))
	}
	return out
}
