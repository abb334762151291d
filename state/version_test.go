package state_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// newer encodes a command with the next command version.
func newer(t *testing.T, c command) []byte {
	t.Helper()
	var decoded statepb.Command
	if err := proto.Unmarshal(c.Encode(), &decoded); err != nil {
		t.Fatal(err)
	}
	decoded.Version = state.CommandVersion + 1
	data, err := proto.Marshal(&decoded)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func openNewer(t *testing.T, fs vfs.FS) *state.Pinset {
	t.Helper()
	p, err := state.OpenKnowing(fs, "pinset", state.CommandVersion+1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

// A newer command version is enabled only when all members support it, and older peers are rejected
// from then on.
func TestNewerCommandsNeedAllMembers(t *testing.T) {
	next := state.CommandVersion + 1
	member := func(n int, version uint32) api.Member {
		m := testMember(n)
		m.CommandVersion = version
		return m
	}
	join := func(m api.Member) []byte { return state.JoinCommand{At: epoch, Member: m}.Encode() }
	raise := state.RaiseVersionCommand{Version: next}.Encode()
	fs := vfs.NewMem()
	p := openNewer(t, fs)
	old := open(t, vfs.NewMem(), "pinset")
	mixed := [][]byte{
		state.InitClusterCommand{ClusterID: "c", Member: member(1, next)}.Encode(),
		state.CreateTokenCommand{ExpiresAt: epoch.Add(time.Hour), Reusable: true}.Encode(),
		join(member(2, 0)),
		raise,
	}
	for _, peer := range []*state.Pinset{p, old} {
		results := apply(t, peer, 1, mixed...)
		if code(results[3].Err) != api.CodeConflict || peer.Version() != 1 {
			t.Fatalf("raised for a member that is too old: %+v, version %d", results[3], peer.Version())
		}
	}
	if mustHash(t, p) != mustHash(t, old) {
		t.Error("the versions differ in what they made of the same entries")
	}
	results := apply(t, p, 2, state.PutMemberCommand{Member: member(2, next)}.Encode(), raise, newer(t, state.SetRoleCommand{ID: testPeer(2), Role: api.RoleVoter}),
		join(member(3, state.CommandVersion)), join(member(3, next)), state.PutMemberCommand{Member: member(2, 0)}.Encode(), raise)
	for i, want := range []api.Code{"", "", "", api.CodeInvalid, "", api.CodeInvalid, ""} {
		if code(results[i].Err) != want {
			t.Errorf("command %d: %v, want code %q", i, results[i].Err, want)
		}
	}
	if message := results[3].Err.Error(); !strings.Contains(message, "install the release") {
		t.Errorf("the old peer got: %s", message)
	}
	if p.Version() != next {
		t.Errorf("version %d", p.Version())
	}
	if got, _, _ := p.Member(testPeer(2)); got.Role != api.RoleVoter || got.CommandVersion != next {
		t.Errorf("member %+v", got)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := state.Open(fs, "pinset"); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("an old program opened it: %v", err)
	}
}

// A command of a version that is not enabled is fatal on every release.
func TestCommandVersionNotEnabled(t *testing.T) {
	for _, p := range []*state.Pinset{openNewer(t, vfs.NewMem()), open(t, vfs.NewMem(), "pinset")} {
		if _, err := p.Apply(1, [][]byte{newer(t, state.RemoveMemberCommand{ID: testPeer(1)})}); err == nil {
			t.Error("it was applied")
		}
	}
}

// A late update of a removed member does not add it again.
func TestAnnouncementOfRemovedMember(t *testing.T) {
	p := open(t, vfs.NewMem(), "pinset")
	results := apply(t, p, 1,
		state.InitClusterCommand{ClusterID: "c", Member: testMember(1)}.Encode(),
		state.CreateTokenCommand{ExpiresAt: epoch.Add(time.Hour), Reusable: true}.Encode(),
		state.JoinCommand{At: epoch, Member: testMember(2)}.Encode(),
		state.RemoveMemberCommand{ID: testPeer(2)}.Encode(),
		state.PutMemberCommand{Member: testMember(2)}.Encode())
	if code(results[4].Err) != api.CodeNotFound {
		t.Errorf("result %+v", results[4])
	}
	if _, known, err := p.Member(testPeer(2)); known || err != nil {
		t.Errorf("it is a member again (%v)", err)
	}
}

// A newer field in a version 1 command is fatal on old releases, so it must be fatal here too.
func TestNewerFieldsInOldCommands(t *testing.T) {
	draining := &statepb.Member{Id: []byte(testPeer(1)), Draining: true}
	pin := func(p *statepb.Pin) *statepb.Command {
		p.Cid, p.ReplicationMin = testCid(1).Bytes(), api.Everywhere
		return &statepb.Command{Op: &statepb.Command_Pin{Pin: &statepb.PinOp{Pin: p}}}
	}
	for name, c := range map[string]*statepb.Command{
		"priority":  pin(&statepb.Pin{Priority: statepb.Priority_HIGH}),
		"protect":   pin(&statepb.Pin{Protect: true}),
		"announced": {Op: &statepb.Command_PutMember{PutMember: draining}},
		"joining":   {Op: &statepb.Command_Join{Join: &statepb.JoinOp{Hash: make([]byte, 32), Member: draining}}},
		"founder":   {Op: &statepb.Command_InitCluster{InitCluster: &statepb.InitClusterOp{ClusterId: []byte("c"), Member: draining}}},
		"micros":    pin(&statepb.Pin{Micros: 1}),
		"claimed":   pin(&statepb.Pin{Claimed: true}),
		"namespace": pin(&statepb.Pin{Namespace: []byte("a")}),
		"by":        {Op: &statepb.Command_Unpin{Unpin: &statepb.UnpinOp{By: &statepb.Actor{}}}},
		"trim":      {Op: &statepb.Command_TrimAudit{TrimAudit: &statepb.TrimAuditOp{}}},
	} {
		since := versionOf(name)
		for version := since - 1; version <= since; version++ {
			c.Version = version
			data, err := proto.Marshal(c)
			if err != nil {
				t.Fatal(err)
			}
			p := open(t, vfs.NewMem(), "pinset")
			enableNewest(t, p)
			if _, err := p.Apply(2, [][]byte{data}); (err == nil) != (version == since) {
				t.Errorf("%s in a command of version %d: %v", name, version, err)
			}
		}
	}
}

// versionOf returns the command version that introduced a field.
func versionOf(field string) uint32 {
	switch field {
	case "micros":
		return 5
	case "claimed", "namespace", "by", "trim":
		return 8
	}
	return 2
}

// enableNewest initializes a cluster with the newest command version at log index 1.
func enableNewest(t *testing.T, p *state.Pinset) {
	t.Helper()
	founder := testMember(1)
	founder.CommandVersion = state.CommandVersion
	for _, result := range apply(t, p, 1, state.InitClusterCommand{ClusterID: "c", Member: founder}.Encode(), state.RaiseVersionCommand{Version: state.CommandVersion}.Encode()) {
		if result.Err != nil {
			t.Fatal(result.Err)
		}
	}
}

// Draining survives member updates and restarts, but not removal and rejoining.
func TestDraining(t *testing.T) {
	fs := vfs.NewMem()
	p := open(t, fs, "pinset")
	enableNewest(t, p)
	founder := testMember(1)
	founder.CommandVersion = state.CommandVersion
	before := mustHash(t, p)
	apply(t, p, 2, state.SetDrainingCommand{ID: founder.ID, Draining: true}.Encode(), state.SetRoleCommand{ID: founder.ID, Role: api.RoleLearner}.Encode(),
		state.PutMemberCommand{Member: founder}.Encode())
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	p = open(t, fs, "pinset")
	if got, _, _ := p.Member(founder.ID); !got.Draining || got.Role != api.RoleLearner {
		t.Errorf("member %+v", got)
	}
	draining := mustHash(t, p)
	apply(t, p, 3, state.SetDrainingCommand{ID: founder.ID}.Encode(), state.SetRoleCommand{ID: founder.ID, Role: api.RoleAuto}.Encode())
	if got, _, _ := p.Member(founder.ID); got.Draining || mustHash(t, p) != before || draining == before {
		t.Errorf("member %+v; hashes %s, %s, %s", got, before, draining, mustHash(t, p))
	}
	results := apply(t, p, 4, state.SetDrainingCommand{ID: founder.ID, Draining: true}.Encode(), state.CreateTokenCommand{ExpiresAt: epoch.Add(time.Hour)}.Encode(),
		state.RemoveMemberCommand{ID: founder.ID}.Encode(), state.SetDrainingCommand{ID: founder.ID}.Encode(), state.JoinCommand{At: epoch, Member: founder}.Encode())
	if code(results[3].Err) != api.CodeNotFound {
		t.Errorf("draining of a member that was removed: %+v", results[3])
	}
	if got, known, _ := p.Member(founder.ID); !known || got.Draining {
		t.Errorf("joined again: %+v", got)
	}
}

// Maintenance, rebalances and policies survive restarts and member updates, and end only with their
// own commands.
func TestClusterOps(t *testing.T) {
	fs := vfs.NewMem()
	p := open(t, fs, "pinset")
	enableNewest(t, p)
	founder := testMember(1)
	founder.CommandVersion = state.CommandVersion
	before := mustHash(t, p)
	hour := api.Span{Since: epoch, Until: epoch.Add(time.Hour)}
	balance := api.RebalanceOrder{Since: epoch, Shares: []api.Share{{Peer: founder.ID, Bytes: 7}}}
	policy := api.PolicyOrder{Since: epoch, FromMin: 1, FromMax: 2, Policy: api.Policy{ReplicationFactorMin: 2, ReplicationFactorMax: 3, SpreadBy: []string{"zone"}}}
	apply(t, p, 2, state.SetPolicyCommand{Policy: policy}.Encode(), state.SetMaintenanceCommand{ID: founder.ID, Span: hour}.Encode(), state.SetMaintenanceCommand{Span: hour}.Encode(),
		state.SetRebalanceCommand{Rebalance: balance}.Encode(), state.PutMemberCommand{Member: founder}.Encode())
	if mustHash(t, p) == before {
		t.Error("the hash does not know of it")
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	p = open(t, fs, "pinset")
	if member, _, _ := p.Member(founder.ID); member.Maintenance != hour || p.Maintenance() != hour || !reflect.DeepEqual(p.Rebalance(), balance) || !reflect.DeepEqual(p.Policy(), policy) {
		t.Errorf("after a start: %+v, %+v, %+v, %+v", member, p.Maintenance(), p.Rebalance(), p.Policy())
	}
	ended := state.SetRebalanceCommand{Rebalance: api.RebalanceOrder{Since: epoch, Ended: epoch.Add(time.Minute)}, Expect: epoch}.Encode()
	late := state.SetRebalanceCommand{Rebalance: balance, Expect: epoch.Add(time.Second)}.Encode()
	next := policy
	next.Ended = epoch.Add(time.Hour)
	results := apply(t, p, 3, state.SetMaintenanceCommand{ID: founder.ID}.Encode(), state.SetMaintenanceCommand{}.Encode(), ended, late,
		state.SetPolicyCommand{Policy: next, Expect: epoch}.Encode(), state.SetPolicyCommand{Policy: policy}.Encode())
	if code(results[4].Err) != "" || code(results[5].Err) != api.CodeConflict || !reflect.DeepEqual(p.Policy(), next) {
		t.Errorf("the end of a policy: %+v; one that does not follow it: %+v; %+v", results[4], results[5], p.Policy())
	}
	if code(results[2].Err) != "" || code(results[3].Err) != api.CodeConflict {
		t.Errorf("the end: %+v; one that follows another: %+v", results[2], results[3])
	}
	if member, _, _ := p.Member(founder.ID); member.Maintenance != (api.Span{}) || p.Maintenance() != (api.Span{}) || p.Rebalance().Ended.IsZero() {
		t.Errorf("it has not ended: %+v, %+v, %+v", member, p.Maintenance(), p.Rebalance())
	}
}
