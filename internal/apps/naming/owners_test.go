package naming

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/state"
)

func TestOwnersFollowAMovedName(t *testing.T) {
	log := recordtest.NewLog(t)
	store, owners := kind.In(log.Table()), NewOwners(NewDirectory(log.Pinset))
	const spelling = "12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN"
	name, _ := api.ParseIPNSName(spelling)
	expect := func(want string, err error) {
		t.Helper()
		if got := owners.Of(spelling); err != nil || got != want || owners.Of(strings.TrimPrefix(name, "/ipns/")) != want {
			t.Fatalf("the owner is %q, want %q; %v", got, want, err)
		}
	}
	expect("", nil)
	for _, namespace := range []string{"a", "b"} {
		published := entry{Namespace: namespace, Name: name}
		published.Value.Path = "/ipfs/bafkqaaa"
		expect(namespace, errors.Join(log.Apply(state.PutNamespaceCommand{Name: namespace, Mode: state.PutCreate, At: time.Now()}.Encode()),
			store.PutSecret(t.Context(), published, state.Secret("key"))))
		expect("", store.Set(t.Context(), namespace, name, record{}))
	}
}
