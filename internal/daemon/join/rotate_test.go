package join

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

type registered []api.TokenRequest

func (r *registered) CreateToken(_ context.Context, req api.TokenRequest) error {
	*r = append(*r, req)
	return nil
}

func secretsOf(table records.Table, dir string, secret Secret) *Secrets {
	of := datadir.Peer{Dir: dir, Cluster: datadir.ClusterInfo{Secret: secret.swarmKey()}}
	return &Secrets{Records: table, Keys: swarm.NewKeyring(secret.swarmKey()), Changed: func([]byte) {}, CatchUp: func(context.Context) error { return nil },
		Membership: NewMembership(of, true, slog.New(slog.DiscardHandler))}
}

func newRotator(t *testing.T, first Secret) Rotator {
	log := recordtest.NewLog(t)
	return Rotator{Secrets: secretsOf(log.Table(), t.TempDir(), first), Cluster: new(registered), Barrier: log.Barrier, Wall: time.Now,
		Members:   func() ([]api.Member, error) { return []api.Member{{ID: "leader"}, {ID: "joining"}}, nil },
		Receivers: func() []peer.ID { return []peer.ID{"leader"} }}
}

func mustRotate(t *testing.T, r Rotator, given string) {
	t.Helper()
	if err := r.rotate(t.Context(), given, ""); err != nil {
		t.Fatal(err)
	}
}

func TestRotationRequests(t *testing.T) {
	first, second := Secret{1}, Secret{2}
	r := newRotator(t, first)
	for _, step := range []struct {
		name, given, request string
		deployment           bool
		code                 api.Code
		keys, credentials    int
	}{
		{"not hexadecimal", "hello", "a", false, api.CodeInvalid, 1, 0},
		{"white space", "\n", "a", false, api.CodeInvalid, 1, 0},
		{"random in a deployment", "", "a", true, api.CodeInvalid, 1, 0},
		{"unchanged", first.String(), "a", true, api.CodeConflict, 1, 0},
		{"random", "", "a", false, "", 2, 0},
		{"its retry", "", "a", false, "", 2, 0},
		{"given", second.String() + "\r\n", "b", true, "", 3, 1},
		{"its retry", second.String(), "b", true, "", 3, 1},
		{"retired", first.String(), "c", true, api.CodeConflict, 3, 1},
	} {
		r.Deployment = step.deployment
		err := r.rotate(t.Context(), step.given, step.request)
		_, keys, _ := r.Secrets.latest()
		if credentials := len(*r.Cluster.(*registered)); api.CodeOf(err) != step.code || len(keys) != step.keys || credentials != step.credentials {
			t.Errorf("%s: %v, with %d keys and %d credentials", step.name, err, len(keys), credentials)
		}
	}
}

func TestUnfinishedRemovalPreventsRotation(t *testing.T) {
	r := newRotator(t, Secret{1})
	r.Receivers = func() []peer.ID { return []peer.ID{"leader", "removed"} }
	err := r.rotate(t.Context(), Secret{2}.String(), "")
	_, keys, _ := r.Secrets.latest()
	if credentials := len(*r.Cluster.(*registered)); api.CodeOf(err) != api.CodeConflict || len(keys) != 1 || credentials != 0 {
		t.Errorf("%v, with %d keys and %d credentials", err, len(keys), credentials)
	}
}

func TestRotationEndsJoinCredentials(t *testing.T) {
	r := newRotator(t, Secret{1})
	token := func() string {
		token, _ := newToken(datadir.ClusterInfo{Secret: r.Secrets.Current()}, nil, never)
		return token.Credential
	}
	check := func(want api.Code, credentials ...string) {
		t.Helper()
		for i, credential := range credentials {
			if err := r.Secrets.CheckCredential(credential); api.CodeOf(err) != want {
				t.Errorf("credential %d: %v, want %q", i, err, want)
			}
		}
	}
	first := []string{token(), Secret{1}.credential(), "of an older release"}
	check("", first...)
	mustRotate(t, r, Secret{2}.String())
	second := []string{token(), Secret{2}.credential()}
	check(api.CodeForbidden, first...)
	check("", second...)
	mustRotate(t, r, "")
	check(api.CodeForbidden, second...)
}

func TestNewPeerDoesNotReturnToAnOldSecret(t *testing.T) {
	r, dir := newRotator(t, Secret{1}), t.TempDir()
	joined := secretsOf(r.Secrets.Records, dir, Secret{3})
	joined.Changed = func([]byte) { t.Error("the secret changed while the log was replayed") }
	for _, next := range []Secret{{2}, {3}} {
		mustRotate(t, r, next.String())
		if err := joined.adopt(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	info, err := datadir.LoadClusterInfo(dir)
	if err != nil || len(info.Retired) != 2 || !bytes.Equal(info.Secret, Secret{3}.swarmKey()) {
		t.Errorf("stored %+v, %v", info, err)
	}
	if !bytes.Equal(joined.First(), Secret{1}.swarmKey()) {
		t.Error("the new peer would derive other names for published pinsets")
	}
}

func TestSecretIsUsedWhileItCannotBeStored(t *testing.T) {
	r, dir := newRotator(t, Secret{1}), filepath.Join(t.TempDir(), "missing")
	s := secretsOf(r.Secrets.Records, dir, Secret{1})
	mustRotate(t, r, "")
	if err := s.adopt(t.Context()); err == nil || rotationsOf(s) != 0 || !bytes.Equal(s.Keys.Current(), r.Secrets.Current()) {
		t.Errorf("without a directory: %v, with %d rotations reported and %d keys", err, rotationsOf(s), len(s.Keys.All()))
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	err := s.adopt(t.Context())
	if info, _ := datadir.LoadClusterInfo(dir); err != nil || rotationsOf(s) != 1 || !bytes.Equal(info.Secret, s.Current()) {
		t.Errorf("with a directory: %v, stored %+v", err, info)
	}
}

func rotationsOf(s *Secrets) int {
	rotations, _ := s.Stored()
	return rotations
}

// The other peers were rolled back past the rotation to secret 2, which one peer has kept.
func TestRollbackPastARotation(t *testing.T) {
	r, dir := newRotator(t, Secret{1}), t.TempDir()
	third := secretsOf(r.Secrets.Records, dir, Secret{1})
	third.Keys.Set([][]byte{Secret{1}.swarmKey(), Secret{2}.swarmKey()})
	r.DerivedKeys = func(context.Context) ([]string, error) { return nil, nil }
	r.View = func(peer.ID) (view api.PeerView, _ bool) {
		view.Report.Rotations, view.Report.Secret = third.Stored()
		return view, true
	}
	expect := func(when string, current bool, secrets ...Secret) {
		t.Helper()
		_ = third.adopt(t.Context()) // the stored keys show the outcome
		info, _ := datadir.LoadClusterInfo(dir)
		if !slices.EqualFunc(info.Keys(), secrets, func(key []byte, s Secret) bool { return bytes.Equal(key, s.swarmKey()) }) {
			t.Errorf("%s: stored the keys %x", when, info.Keys())
		}
		if status, err := r.status(t.Context()); err != nil || status.Peers[0].Current != current {
			t.Errorf("%s: %+v, %v", when, status, err)
		}
	}
	expect("after the rollback", false, Secret{1}, Secret{2})
	mustRotate(t, r, Secret{3}.String())
	catchUp := third.CatchUp
	third.CatchUp = func(context.Context) error { return api.Errorf(api.CodeNoLeader, "no leader") }
	expect("while its pinset may be the stale one", false, Secret{1}, Secret{2})
	third.CatchUp = catchUp
	expect("after a rotation", true, Secret{1}, Secret{2}, Secret{3})
	mustRotate(t, r, Secret{4}.String())
	expect("after another", true, Secret{1}, Secret{3}, Secret{2}, Secret{4})
}
