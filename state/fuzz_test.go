package state_test

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// FuzzApply applies arbitrary bytes as a command. Apply must either fail without changes or leave a
// pinset that can be read, checkpointed and applied to.
func FuzzApply(f *testing.F) {
	for _, commands := range goldenCommands(f) {
		for _, c := range commands {
			f.Add(c.command.Encode())
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		fs := vfs.NewMem()
		p := open(t, fs, "pinset")
		enableNewest(t, p)
		pending := testClaim("a", 2, "")
		pending.Pending = true
		apply(t, p, 4, state.PinCommand{Pin: testPin(1, testPeer(1)), At: epoch}.Encode(), createNamespace("a").Encode(),
			putClaim(pending, 0).Encode(), putToken("u1", "a").Encode())
		before := mustHash(t, p)
		if _, err := p.Apply(12, [][]byte{data}); err != nil {
			if p.Applied() != 4 || mustHash(t, p) != before {
				t.Error("a command that failed changed the pinset")
			}
			return
		}
		after := mustHash(t, p)
		for _, pin := range list(t, p, api.PinFilter{}) {
			if got, found, err := p.Get(pin.Cid.Cid); err != nil || !found || pinText(got) != pinText(pin) {
				t.Errorf("get %s: %v, %v", pin.Cid, found, err)
			}
		}
		list(t, p, api.PinFilter{Peer: testPeer(1)})
		for pin := range p.Pins(api.PinFilter{}) {
			for _, filter := range []api.PinFilter{{Name: pin.Name}, {NamePrefix: pin.Name}, {Meta: pin.Metadata},
				{CreatedAfter: pin.Timestamp.Add(-1), CreatedBefore: pin.Timestamp.Add(1)}} {
				if !slices.ContainsFunc(list(t, p, filter), func(got api.Pin) bool { return got.Cid == pin.Cid }) {
					t.Errorf("%+v does not select %+v", filter, pin)
				}
			}
		}
		checkClean(t, p) // INV-CLAIM and INV-USAGE
		for _, namespace := range p.Namespaces() {
			filter := api.PinFilter{Namespace: namespace.Name}
			same(t, "views", uint64(len(list(t, p, filter))), must(p.Count(t.Context(), filter)))
			same(t, "claims", uint64(len(all(t, p.NewestClaims(t.Context(), filter)))), must(p.CountClaims(t.Context(), filter)))
			must(p.DailyUsage(namespace.Name, epoch, epoch.AddDate(1, 0, 0)))
			all(t, p.APITokens(namespace.Name))
		}
		for _, record := range all(t, p.Records("", api.AllNamespaces)) {
			same(t, "record", must(p.Record(record.RecordKey)), record)
		}
		all(t, p.Audit(t.Context(), api.AuditQuery{Since: epoch}))
		if _, err := firstExpired(p, epoch, 10); err != nil {
			t.Error(err)
		}
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
		p = open(t, fs, "pinset")
		if p.Applied() != 12 || mustHash(t, p) != after {
			t.Error("the pinset differs after opening it again")
		}
	})
}
