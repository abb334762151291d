package names

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fakeMove is both sides of a move.
type fakeMove struct {
	Owned
	inNode               api.NameImport
	inCluster            api.OwnedName
	importErr, removeErr error
}

func (f *fakeMove) ExportNameKey(context.Context, string) (api.NameImport, error) {
	return f.inNode, nil
}

func (f *fakeMove) RemoveNameKey(context.Context, string, api.PrivateKey) error {
	if f.removeErr == nil {
		f.inNode.Key = nil
	}
	return f.removeErr
}

func (f *fakeMove) Import(ctx context.Context, r api.NameImport) (api.OwnedName, error) {
	if f.importErr != nil || f.inCluster.Path != "" {
		return f.inCluster, f.importErr
	}
	return f.Publish(ctx, api.NamePublish{NameTarget: r.NameTarget, Sequence: r.MinSequence + 1})
}

func (f *fakeMove) Publish(_ context.Context, r api.NamePublish) (api.OwnedName, error) {
	f.inCluster = api.OwnedName{Path: r.Path, Sequence: r.Sequence}
	return f.inCluster, r.Validate()
}

func TestInterruptedAdoption(t *testing.T) {
	f := &fakeMove{importErr: errors.New("no leader"), removeErr: errors.New("stopped"), inNode: api.NameImport{Key: []byte("key"), MinSequence: 5,
		NameTarget: api.NameTarget{Path: "/ipns/first.test", TTL: 1500 * time.Millisecond}}}
	for _, failure := range []*error{&f.importErr, &f.removeErr} {
		if _, err := Adopt(t.Context(), f, f, api.NameAdoption{Label: "site"}); !errors.Is(err, *failure) || f.inNode.Key == nil {
			t.Fatalf("got %v, want %v with the key still in the node", err, *failure)
		}
		*failure = nil
	}
	f.inNode.Path, f.inNode.MinSequence = "/ipns/second.test", 7
	name, err := Adopt(t.Context(), f, f, api.NameAdoption{Label: "site"})
	if err != nil || name.Path != f.inNode.Path || name.Sequence <= 7 || f.inNode.Key != nil {
		t.Errorf("%+v, %v", name, err)
	}
}
