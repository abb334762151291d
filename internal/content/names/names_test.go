package names

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fakeNode answers like a Kubo with at most the key "site". The process tests use a real one.
type fakeNode struct {
	hasKey, down, stuck bool
	target              string
}

func (n *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const key = `{"Name": "site", "Id": "k51"}`
	switch command := r.URL.Path[len("/api/v0/"):]; {
	case command == "key/list" && n.hasKey:
		fmt.Fprint(w, `{"Keys": [`+key+`]}`)
	case command == "key/list":
		fmt.Fprint(w, `{"Keys": []}`)
	case n.down:
		w.WriteHeader(http.StatusBadGateway)
	case command == "key/gen":
		n.hasKey = true
		fmt.Fprint(w, key)
	case command == "name/publish" && n.stuck:
		fmt.Fprint(w, "{}")
	case command == "name/publish":
		n.target = r.FormValue("arg")
		fmt.Fprint(w, "{}")
	case n.target == "":
		http.Error(w, `{"Message": "could not resolve name"}`, http.StatusInternalServerError)
	default:
		fmt.Fprintf(w, `{"Path": %q}`, n.target)
	}
}

func TestPublishName(t *testing.T) {
	node := &fakeNode{}
	s := New(node)
	root, _ := api.DecodeCid("bafkqaaa")
	path := api.Path("/ipfs/" + root.String())
	if _, err := s.Name(t.Context(), "site"); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("an unknown key: %v", err)
	}
	if _, err := s.PublishName(t.Context(), "../site", api.NameUpdate{}); !errors.Is(err, api.ErrInvalid) || node.hasKey {
		t.Errorf("an invalid key: %v", err)
	}
	if name, err := s.PublishName(t.Context(), "site", api.NameUpdate{}); err != nil || name != (api.Name{Key: "site", Name: "/ipns/k51"}) {
		t.Errorf("creating the key: %+v, %v", name, err)
	}
	if name, err := s.PublishName(t.Context(), "site", api.NameUpdate{Cid: root}); err != nil || name.Path != path || node.target != string(path) {
		t.Errorf("the first update: %+v, %v", name, err)
	}
	if _, err := s.PublishName(t.Context(), "site", api.NameUpdate{Cid: root}); !errors.Is(err, api.ErrConflict) {
		t.Errorf("an update that missed the first: %v", err)
	}
	if _, err := s.PublishName(t.Context(), "site", api.NameUpdate{Cid: root, Previous: path}); err != nil {
		t.Errorf("the second update: %v", err)
	}
	node.stuck, node.target = true, "/ipfs/other"
	if _, err := s.PublishName(t.Context(), "site", api.NameUpdate{Cid: root, Previous: "/ipfs/other"}); !errors.Is(err, api.ErrConflict) {
		t.Errorf("an update that the node's routing ignores: %v", err)
	}
	for _, key := range []string{"site", "absent"} {
		if _, err := s.PublishName(t.Context(), key, api.NameUpdate{Cid: root, Name: "/ipns/other"}); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("an update of another name with the key %s: %v", key, err)
		}
	}
	node.down = true
	if _, err := s.Name(t.Context(), "site"); !errors.Is(err, api.ErrUnavailable) {
		t.Errorf("an unreachable node must not look like an absent record: %v", err)
	}
}
