package state_test

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
	"github.com/holdfast-ipfs/holdfast/state"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

var update = flag.Bool("update", false, "rewrite the golden files; read the difference before committing it")

type goldenCommand struct {
	name    string
	command command
}

// goldenCommands covers every command field, by command version.
func goldenCommands(t testing.TB) map[string][]goldenCommand {
	return map[string][]goldenCommand{"v1": goldenCommands1(), "v2": goldenCommands2(t), "v3": goldenCommands3(t), "v4": goldenCommands4(), "v5": goldenCommands5(), "v6": goldenCommands6(), "v7": goldenCommands7(t),
		"v8": goldenCommands8(), "v9": goldenCommands9(), "v10": goldenCommands10(), "v11-records": goldenRecordCommands(),
		"v11-replace": goldenReplaceCommands(), "v12-customers": goldenCustomerCommands(), "v13-names": goldenNameChargeCommands(),
		"v14-trash": goldenTrashCommands(), "v15-trash": goldenPendingTrashCommands(), "v16-shards": goldenShardCommands(),
		"v17-stripes": goldenStripeCommands(), "v18-namespaces": goldenTrashChargeCommands(), "v18-forms": goldenFormCommands(),
		"v18-sites": goldenSiteCommands(), "v19-requests": goldenRequestCommands()}
}

func goldenCommands2(t testing.TB) []goldenCommand {
	founder, second := testMember(1), testMember(2)
	founder.CommandVersion, second.CommandVersion = 2, 2
	commands := []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"create-token", state.CreateTokenCommand{ExpiresAt: epoch.Add(time.Hour)}},
		{"join", state.JoinCommand{At: epoch, Member: second}},
		{"raise-version", state.RaiseVersionCommand{Version: 2}},
		{"set-draining", state.SetDrainingCommand{ID: testPeer(1), Draining: true}},
		{"put-draining-member", state.PutMemberCommand{Member: founder}},
		{"set-draining-second", state.SetDrainingCommand{ID: testPeer(2), Draining: true}},
		{"set-draining-off", state.SetDrainingCommand{ID: testPeer(2)}},
		{"set-draining-stranger", state.SetDrainingCommand{ID: testPeer(3), Draining: true}},
	}
	return append(commands, pinsSince(t, 2)...)
}

func goldenCommands3(t testing.TB) []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 3
	commands := append([]goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 3}},
	}, pinsSince(t, 3)...)
	hour := api.Span{Since: epoch, Until: epoch.Add(time.Hour)}
	balance := api.RebalanceOrder{Since: epoch, Shares: []api.Share{{Peer: testPeer(1), Bytes: 1 << 40}}}
	ended := api.RebalanceOrder{Since: epoch, Ended: epoch.Add(time.Hour)}
	return append(commands, []goldenCommand{
		{"set-maintenance", state.SetMaintenanceCommand{ID: founder.ID, Span: hour}},
		{"put-member-in-maintenance", state.PutMemberCommand{Member: founder}},
		{"set-maintenance-of-all", state.SetMaintenanceCommand{Span: hour}},
		{"set-maintenance-of-stranger", state.SetMaintenanceCommand{ID: testPeer(2), Span: hour}},
		{"set-rebalance", state.SetRebalanceCommand{Rebalance: balance}},
		{"set-rebalance-again", state.SetRebalanceCommand{Rebalance: balance}},
		{"set-rebalance-ended", state.SetRebalanceCommand{Rebalance: ended, Expect: epoch}},
	}...)
}

func goldenCommands4() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 4
	left := testPin(1, testPeer(1))
	left.Require, left.Inherited = []string{"region=eu"}, api.Inherited{Replication: true, Require: true}
	all := testPin(2, testPeer(1))
	all.Inherited = api.Inherited{Avoid: true}
	policy := api.PolicyOrder{Since: epoch, FromMin: 1, FromMax: 2, Policy: api.Policy{ReplicationFactorMin: 2, ReplicationFactorMax: 3,
		Require: []string{"region=eu"}, Avoid: []string{"disk=tape"}, SpreadBy: []string{"zone", "rack"}}}
	ended := api.PolicyOrder{Since: epoch, Ended: epoch.Add(time.Hour), Policy: api.Policy{ReplicationFactorMin: -1, ReplicationFactorMax: -1}}
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 4}},
		{"pin-inherited", state.PinCommand{Pin: left, At: epoch}},
		{"pin-inherited-avoid", state.PinCommand{Pin: all, At: epoch}},
		{"set-policy", state.SetPolicyCommand{Policy: policy}},
		{"set-policy-again", state.SetPolicyCommand{Policy: policy}},
		{"set-policy-ended", state.SetPolicyCommand{Policy: ended, Expect: epoch}},
	}
}

func goldenCommands5() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 5
	exact, early := testPin(1, testPeer(1)), testPin(2, testPeer(1))
	exact.Timestamp = epoch.Add(123456 * time.Microsecond)
	early.Timestamp = time.Unix(-2, 999999000)
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 5}},
		{"pin-exact", state.PinCommand{Pin: exact, At: epoch}},
		{"pin-exact-before-1970", state.PinCommand{Pin: early, At: epoch}},
		{"pin-whole-second", state.PinCommand{Pin: testPin(3, testPeer(1)), At: epoch}},
	}
}

func goldenCommands6() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 6
	some, most := testPin(1, testPeer(1)), testPin(2, testPeer(1))
	some.Mode, most.Mode = "recursive-1", "recursive-64"
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 6}},
		{"pin-one-level", state.PinCommand{Pin: some, At: epoch}},
		{"pin-most-levels", state.PinCommand{Pin: most, At: epoch}},
	}
}

func goldenCommands7(t testing.TB) []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 7
	return append([]goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 7}},
	}, pinsSince(t, 7)...)
}

func goldenCommands8() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 8
	admin, customer := api.Caller{User: "ann", From: "192.0.2.1"}, api.Caller{Namespace: "a", Token: "t1"}
	change := api.NamespaceChange{MaxBytes: new(uint64(1000)), MaxPins: new(uint64(2)), MaxPending: new(uint64(3)),
		MaxRate: new(uint32(4)), MaxReplication: new(uint32(5)), UnpinGuard: new(true)}
	token := api.StoredToken{Hash: sha256.Sum256([]byte("secret")), Token: api.Token{ID: "t1", Name: "ci", Namespace: "a",
		Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd), Created: epoch, Creator: "user:ann", ExpiresAt: epoch.Add(time.Hour)}}
	upload := api.StoredToken{Token: api.Token{ID: "u1", Namespace: "a"}, Upload: &api.UploadGrant{MaxBytes: 9, Query: "name=x", Parent: "t1"}}
	full := testClaim("a", 1, "key")
	full.Options = api.PinOptions{Name: "full", Mode: api.ModeDirect, ReplicationFactorMin: 1, ReplicationFactorMax: 1,
		Metadata: map[string]string{"k": "v"}, ExpireAt: epoch.Add(time.Hour)}
	full.Inherited.Replication, full.Creator, full.Pending, full.Bytes, full.Limit = true, "token:t1", true, 7, 1000
	full.ReplacedBy = api.ClaimID{Cid: api.NewCid(testCid(2)), Key: "next"}
	pending := testClaim("a", 2, "")
	pending.Pending = true
	put := func(claim api.Claim, n int, expect uint64, noQuota bool) state.ClaimCommand {
		return state.ClaimCommand{Cid: testCid(n), Pin: new(testPin(n, testPeer(1))), Expect: expect, Put: []api.Claim{claim},
			Action: "pin", By: customer, RequestID: fmt.Sprint("request ", n), At: epoch, NoQuota: noQuota}
	}
	later := epoch.Add(48 * time.Hour)
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 8}},
		{"create-namespace", state.PutNamespaceCommand{Name: "a", Mode: state.PutCreate, Change: change, By: admin, At: epoch.Add(-time.Hour), RequestID: "create"}},
		{"pin-audited", state.PinCommand{Pin: testPin(1, testPeer(1)), At: epoch, Action: "pin", By: admin}},
		{"claim-on-plain-pin", put(full, 1, 4, false)},
		{"claim-repeated", put(full, 1, 4, false)},
		{"claim-on-new-cid", put(pending, 2, 0, false)},
		{"claim-over-quota", put(testClaim("a", 3, ""), 3, 0, false)},
		{"claim-without-quota", put(testClaim("a", 3, ""), 3, 0, true)},
		{"set-sizes", state.SetSizesCommand{At: epoch, Sizes: []state.ClaimSize{{Namespace: "a", ID: pending.ID, Bytes: 1 << 50},
			{Namespace: "a", ID: api.ClaimID{Cid: pending.ID.Cid, Key: "gone"}, Mode: api.ModeDirect, Bytes: 1}}}},
		{"unpin-claimed", state.UnpinCommand{Cid: testCid(1), Expect: 5, At: epoch, Action: "unpin", By: admin}},
		{"delete-claim", state.ClaimCommand{Cid: testCid(3), Expect: 9, Delete: []state.ClaimRef{{Namespace: "a"}}, Action: "expire", At: later}},
		{"update-namespace", state.PutNamespaceCommand{Name: "a", Change: api.NamespaceChange{MaxPins: new(uint64(0))}, By: admin, At: later}},
		{"import-namespace", state.PutNamespaceCommand{Name: "b", Mode: state.PutImport, Created: epoch, At: later,
			Days: []api.DailyUsage{{Day: "2026-11-21", ByteHours: 1 << 60}}}},
		{"remove-namespace", state.RemoveNamespaceCommand{Name: "b", By: admin, At: later, RequestID: "remove"}},
		{"put-api-token", state.PutAPITokenCommand{Token: token, By: admin, At: later, RequestID: "token"}},
		{"put-upload-url", state.PutAPITokenCommand{Token: upload, By: customer, At: later}},
		{"remove-api-token", state.RemoveAPITokenCommand{ID: "u1", By: customer, At: later, RequestID: "redeem"}},
		{"audit", state.AuditCommand{Action: "note", Cid: testCid(1), Detail: "detail", By: customer, At: later, RequestID: "note"}},
		{"trim-audit", state.TrimAuditCommand{Before: epoch}},
	}
}

func goldenCommands9() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 9
	alert := api.Event{Type: api.EventAlertStarted, Time: epoch, Peer: testPeer(1), PeerName: "one", Alert: "lost", Subject: "s", Message: "m"}
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 9}},
		{"create-namespace", state.PutNamespaceCommand{Name: "a", Mode: state.PutCreate, Change: api.NamespaceChange{MaxPins: new(uint64(1))}, At: epoch}},
		{"pin", state.PinCommand{Pin: testPin(1, testPeer(1)), At: epoch, Action: "pin"}},
		{"claim-to-quota", putClaim(testClaim("a", 2, "key"), 0)},
		{"settle-pins", state.SettlePinsCommand{Seen: 5, At: epoch, Outcomes: []state.PinOutcome{
			{Accepted: api.EventID{Index: 4}, Type: api.EventPinPinned, Bytes: 7},
			{Accepted: api.EventID{Index: 5}, Type: api.EventPinFailed, Reason: api.ReasonNoProviders, Message: "nobody has it"},
			{Accepted: api.EventID{Index: 5, Position: 1}}}}},
		{"expire", state.UnpinCommand{Cid: testCid(1), Expect: 4, At: epoch, Action: "expire"}},
		{"record-events", state.RecordEventsCommand{Events: []api.Event{alert,
			{Type: api.EventPeerState, Time: epoch, Peer: testPeer(1), State: api.PeerDown, Previous: api.PeerUp},
			{Type: api.EventRepairStarted, Time: epoch, Reason: "lost"}, {Type: api.EventRepairFinished, Time: epoch, Reason: "lost", Pins: 3}}}},
		{"put-webhook", putWebhook("a", "one")},
		{"put-other-webhook", putWebhook("default", "two")},
		{"webhook-progress", state.WebhookProgressCommand{Webhooks: []state.WebhookProgress{{Namespace: "a", ID: "one", Revision: 9,
			Status: new(busyStatus(api.EventID{Index: 8, Position: 1})), Remove: []string{"m0"},
			Put: []state.WebhookFailure{webhookFailure("m1", epoch.Add(time.Hour)), webhookFailure("m2", time.Time{})}}}}},
		{"retry-webhook", state.RetryWebhookCommand{Namespace: "a", ID: "one", By: api.Caller{User: "ann"}, At: epoch, RequestID: "retry"}},
		{"remove-webhook", state.RemoveWebhookCommand{Namespace: "default", ID: "two", By: api.Caller{User: "ann"}, At: epoch, RequestID: "remove"}},
		{"renew-event-ids", state.RenewEventIDsCommand{Salt: 7}},
	}
}

func goldenCommands10() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 10
	claim := func(n int, at time.Time) state.ClaimCommand {
		sized := testClaim("acme", n, "")
		sized.Bytes = 1000
		return state.ClaimCommand{Cid: testCid(n), Pin: new(testPin(n, testPeer(1))), Put: []api.Claim{sized}, Action: "pin", At: at}
	}
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 10}},
		{"create-namespace", state.PutNamespaceCommand{Name: "acme", Mode: state.PutCreate, At: epoch}},
		{"claim", claim(1, epoch)},
		{"claim-in-the-future", claim(2, epoch.Add(100*time.Hour))},
		{"rewind-usage", state.PutNamespaceCommand{Name: "acme", Mode: state.PutRewind, At: epoch.Add(26 * time.Hour)}},
		{"rewind-usage-again", state.PutNamespaceCommand{Name: "acme", Mode: state.PutRewind, At: epoch.Add(27 * time.Hour)}},
		{"rewind-usage-of-stranger", state.PutNamespaceCommand{Name: "none", Mode: state.PutRewind, At: epoch}},
		{"trim-audit-through", state.TrimAuditCommand{Before: epoch, Through: 6}},
	}
}

// pinsSince returns one pin for each option introduced in a version.
func pinsSince(t testing.TB, version uint32) []goldenCommand {
	var commands []goldenCommand
	every := apitest.EveryOption(t)
	for i, option := range api.Options {
		if option.Since == version {
			pin := testPin(i, testPeer(1))
			option.Copy(&pin.PinOptions, &every)
			commands = append(commands, goldenCommand{"pin-" + option.Key, state.PinCommand{Pin: pin, At: epoch}})
		}
	}
	return commands
}

func goldenCommands1() []goldenCommand {
	full := testPin(1, testPeer(1), testPeer(2))
	full.Type, full.Mode, full.MaxDepth = api.TypeShard, api.ModeDirect, 0
	full.ShardSize = 1 << 20
	full.Timestamp, full.ExpireAt = epoch.Add(-time.Hour), epoch.Add(time.Hour)
	full.Metadata = map[string]string{"z": "last", "a": "first", "not utf-8": "\xff"}
	full.PinUpdate = api.NewCid(testCid(5))
	full.Origins = []multiaddr.Multiaddr{multiaddr.StringCast("/dns4/example.com/tcp/4001/p2p/" + testPeer(7).String())}
	all := testPin(3)
	all.ReplicationFactorMin, all.ReplicationFactorMax = -1, -1
	token := sha256.Sum256([]byte("token"))
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: testMember(1)}},
		{"create-token", state.CreateTokenCommand{Hash: token, ExpiresAt: epoch.Add(time.Hour)}},
		{"join", state.JoinCommand{Hash: token, At: epoch, Member: testMember(2)}},
		{"join-used-token", state.JoinCommand{Hash: token, At: epoch, Member: testMember(3)}},
		{"put-member", state.PutMemberCommand{Member: api.Member{ID: testPeer(2), Name: "renamed"}}},
		{"pin-full", state.PinCommand{Pin: full, At: epoch, RequestID: "request 1"}},
		{"pin-small", state.PinCommand{Pin: testPin(2, testPeer(2)), At: epoch}},
		{"pin-everywhere", state.PinCommand{Pin: all, At: epoch, RequestID: "request 2"}},
		{"pin-again", state.PinCommand{Pin: testPin(2, testPeer(1)), Expect: 7, At: epoch.Add(time.Second), RequestID: "request 3"}},
		{"pin-conflict", state.PinCommand{Pin: testPin(2, testPeer(3)), Expect: 7, At: epoch, RequestID: "request 4"}},
		{"pin-repeated", state.PinCommand{Pin: testPin(2, testPeer(1)), Expect: 7, At: epoch, RequestID: "request 3"}},
		{"pin-old", state.PinCommand{Pin: testPin(6, testPeer(1)), At: epoch}},
		{"unpin", state.UnpinCommand{Cid: testCid(6), Expect: 12, At: epoch, RequestID: "request 5"}},
		{"unpin-nothing", state.UnpinCommand{Cid: testCid(6), At: epoch, RequestID: "request 6"}},
		{"set-role", state.SetRoleCommand{ID: testPeer(2), Role: api.RoleLearner}},
		{"raise-version", state.RaiseVersionCommand{Version: 2}},
		{"create-token-reusable", state.CreateTokenCommand{Hash: sha256.Sum256([]byte("deployment")), ExpiresAt: epoch.Add(time.Hour), Reusable: true}},
		{"remove-member", state.RemoveMemberCommand{ID: testPeer(2)}},
	}
}

// golden compares lines with a file, or writes them with -update.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("%s differs; got:\n%s", path, got)
	}
}

// The encoding of logged commands must never change. Each new version gets its own file.
func TestGoldenCommands(t *testing.T) {
	for version, commands := range goldenCommands(t) {
		var text strings.Builder
		for _, c := range commands {
			fmt.Fprintf(&text, "%s %x\n", c.name, c.command.Encode())
		}
		golden(t, "commands."+version, text.String())
	}
}

// TestGoldenState applies the golden commands and compares their results and every key and value.
func TestGoldenState(t *testing.T) {
	for version := range goldenCommands(t) {
		t.Run(version, func(t *testing.T) { goldenState(t, version) })
	}
}

func goldenState(t *testing.T, version string) {
	data, err := os.ReadFile(filepath.Join("testdata", "commands."+version))
	if err != nil {
		t.Fatal(err)
	}
	fs := vfs.NewMem()
	p := open(t, fs, "pinset")
	var text strings.Builder
	index := uint64(0)
	for lines := bufio.NewScanner(bytes.NewReader(data)); lines.Scan(); {
		name, encoded, _ := strings.Cut(lines.Text(), " ")
		command, err := hex.DecodeString(encoded)
		if err != nil {
			t.Fatal(err)
		}
		index++
		result := apply(t, p, index, command)[0]
		fmt.Fprintf(&text, "%d %s: %q at %d, repeat %v\n", index, name, code(result.Err), result.Index, result.Repeat)
		if result.Pin.Cid.Defined() {
			fmt.Fprintln(&text, "  ", goldenPin(result.Pin))
		}
	}
	for _, pin := range list(t, p, api.PinFilter{}) {
		fmt.Fprintln(&text, "pin", goldenPin(pin))
	}
	hash := mustHash(t, p)
	fmt.Fprintf(&text, "hash %s\n", hash)
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	db, err := pebble.Open("pinset/db-000001", &pebble.Options{FS: fs, ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	it, err := db.NewIter(nil)
	if err != nil {
		t.Fatal(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		if it.Key()[0] == layout.PrefixDigest { // in a separate file, because older releases write all other keys
			golden(t, "digest."+version, fmt.Sprintf("%x\n", it.Value()))
			continue
		}
		fmt.Fprintf(&text, "%c %x = %x\n", it.Key()[0], it.Key()[1:], it.Value())
	}
	if err := it.Close(); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	golden(t, "state."+version, text.String())
}

func goldenPin(p api.Pin) string {
	later := ""
	for _, option := range api.Options {
		if option.Since > 0 && option.Given(&p.PinOptions) {
			later += fmt.Sprintf(" %s %v", option.Key, option.Value(&p.PinOptions))
		}
	}
	return fmt.Sprintf("%s revision %d type %s mode %s name %q factors %d %d allocations %s origins %s metadata %q update %q shard %d at %s expires %s",
		p.Cid, p.Revision, p.Type, p.Mode, p.Name, p.ReplicationFactorMin, p.ReplicationFactorMax, p.Allocations, p.Origins, p.Metadata,
		p.PinUpdate, p.ShardSize, p.Timestamp.Format(time.RFC3339Nano), p.ExpireAt.Format(time.RFC3339)) + later
}

// TestNewerFormatIsRefused opens and restores a database in a newer format.
func TestNewerFormatIsRefused(t *testing.T) {
	fs := vfs.NewMem()
	p := open(t, fs, "pinset")
	if err := p.Checkpoint("newer"); err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"pinset/db-000001", "newer"} {
		db, err := pebble.Open(dir, &pebble.Options{FS: fs, FormatMajorVersion: pebble.FormatTableFormatV6})
		if err != nil {
			t.Fatal(err)
		}
		if err := db.Set([]byte("f"), []byte{0, 0, 0, 9}, pebble.Sync); err != nil {
			t.Fatal(err)
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
	}
	_, err := state.Open(fs, "pinset")
	if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "format 9") || !strings.Contains(err.Error(), "up to 1") {
		t.Errorf("open: %v", err)
	}
	other := open(t, fs, "other")
	if err := other.Restore("newer"); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("restore: %v", err)
	}
	apply(t, other, 1, state.InitClusterCommand{ClusterID: "c", Member: testMember(1)}.Encode())
	if err := other.Restore("nothing"); err == nil || other.ClusterID() != "c" {
		t.Errorf("restore of a folder that is not there: %v", err)
	}
}

// A missing CURRENT must not make existing data look like a new pinset.
func TestMissingCurrentIsRefused(t *testing.T) {
	fs := vfs.NewMem()
	if err := open(t, fs, "pinset").Close(); err != nil {
		t.Fatal(err)
	}
	if err := fs.Remove("pinset/CURRENT"); err != nil {
		t.Fatal(err)
	}
	if _, err := state.Open(fs, "pinset"); err == nil {
		t.Error("a folder without CURRENT was taken for a new one")
	}
}

// If one command cannot be decoded, neither its entry nor any later one is applied.
func TestBadCommandsAreFatal(t *testing.T) {
	good := state.PinCommand{Pin: testPin(1, testPeer(1)), At: epoch}.Encode()
	for name, bad := range map[string][]byte{
		"empty":         {},
		"not protobuf":  []byte("garbage"),
		"version 2":     append([]byte{0x08, 2}, good[2:]...),
		"no operation":  {0x08, 1},
		"unknown op":    {0x08, 1, 0x9a, 0x06, 0x00},
		"newer op":      state.SetDrainingCommand{ID: testPeer(1)}.Encode(),
		"newer op in 1": asVersion1(state.SetDrainingCommand{ID: testPeer(1)}.Encode()),
		"unknown field": append(append([]byte{}, good...), 0x9a, 0x06, 0x00),
		"truncated":     good[:len(good)-1],
	} {
		t.Run(name, func(t *testing.T) {
			p := open(t, vfs.NewMem(), "pinset")
			if _, err := p.Apply(3, [][]byte{good, bad}); err == nil {
				t.Fatal("applied")
			}
			if p.Applied() != 0 || len(list(t, p, api.PinFilter{})) != 0 {
				t.Error("half of the entry was applied")
			}
			if _, err := p.Apply(4, [][]byte{good}); err == nil {
				t.Error("it goes on")
			}
		})
	}
}

// asVersion1 relabels a command as version 1.
func asVersion1(command []byte) []byte { return append([]byte{0x08, 1}, command[2:]...) }

// An invalid command is rejected and not fatal, so one faulty peer cannot stop all others.
func TestInvalidCommandsAreRejected(t *testing.T) {
	p := open(t, vfs.NewMem(), "pinset")
	undefined, badPeer := testPin(1, testPeer(1)), testPin(1, peer.ID("x"))
	undefined.Cid = api.Cid{}
	badMember := api.Member{ID: "x"}
	token := sha256.Sum256(nil)
	for i, result := range apply(t, p, 1,
		state.PinCommand{Pin: undefined, At: epoch}.Encode(),
		state.PinCommand{Pin: badPeer, At: epoch}.Encode(),
		state.UnpinCommand{At: epoch}.Encode(),
		state.PutMemberCommand{Member: badMember}.Encode(),
		state.RemoveMemberCommand{}.Encode(),
		state.JoinCommand{Hash: token, Member: badMember, At: epoch}.Encode(),
		state.InitClusterCommand{ClusterID: "c", Member: badMember}.Encode(),
		state.InitClusterCommand{Member: testMember(1)}.Encode(),
	) {
		if code(result.Err) != api.CodeInvalid {
			t.Errorf("command %d: %+v", i, result)
		}
	}
}
