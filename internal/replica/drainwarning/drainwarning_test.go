package drainwarning

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

type external struct{}

func (external) UserPins(context.Context) iter.Seq2[api.NodePin, error] {
	return func(yield func(api.NodePin, error) bool) { yield(api.NodePin{Mode: api.ModeRecursive}, nil) }
}

type embedded struct{ external }

func (embedded) NameKeys(context.Context) ([]string, error) { return []string{"self", "site"}, nil }
func (embedded) Files(context.Context) (cid.Cid, error)     { return cid.Decode("bafkqaaa") }

func TestWarnings(t *testing.T) {
	backsUp := func(id peer.ID, state api.PeerState) api.PeerView {
		return api.PeerView{State: state, Report: api.PeerReport{Peer: id, Backup: &api.BackupReport{}}}
	}
	for name, test := range map[string]struct {
		node    Node
		of      peer.ID
		pinned  bool
		uploads int
		view    []api.PeerView
		want    []string
	}{
		"everything": {node: embedded{}, of: "self", uploads: 2, view: []api.PeerView{backsUp("self", api.PeerUp), backsUp("lost", api.PeerDown)},
			want: []string{"(2: self, site)", "MFS tree is not pinned", "pins of its own (1)", "unfinished uploads (2)", "backups"}},
		"in the pinset": {node: embedded{}, of: "self", pinned: true, want: []string{"name adopt", "ipfs files cp /ipfs/bafkqaaa"}},
		"external node": {node: external{}, of: "self", uploads: 1, want: []string{"unfinished uploads (1)"}},
		"nothing":       {node: external{}, of: "self", view: []api.PeerView{backsUp("self", api.PeerUp), backsUp("other", api.PeerUp)}},
		"unreachable":   {of: "lost", view: []api.PeerView{backsUp("lost", api.PeerDown)}, want: []string{"could not be checked", "backups"}},
	} {
		checker := Checker{Self: "self", Node: test.node,
			Members: func() ([]api.Member, error) { return []api.Member{{ID: "a"}, {ID: "b"}}, nil }, Minimum: func() int { return 1 },
			GetPin: func(cid.Cid) (api.Pin, bool, error) {
				return api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive}}, test.pinned, nil
			},
			Remote:  func(context.Context, peer.ID) ([]string, error) { return nil, errors.New("no route") },
			Uploads: func(api.UploadQuery) []api.Upload { return make([]api.Upload, test.uploads) },
			View:    func() []api.PeerView { return test.view }}
		if got := checker.Of(t.Context(), test.of); !slices.EqualFunc(got, test.want, strings.Contains) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
