package importer

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

func TestClusterMustBeAsClosedAsTheSavedOne(t *testing.T) {
	all, some := managed.Closure{managed.ClosedByPrivacy: managed.AllPeers}, managed.Closure{managed.ClosedByPrivacy: managed.SomePeers}
	for _, test := range []struct {
		saved, now managed.Closure
		accepted   bool
	}{
		{all, all, true}, {some, all, true}, {some, some, true}, {nil, nil, true},
		{all, some, false}, {some, managed.Closure{}, false}, {all, nil, false},
	} {
		if err := (&Importer{closed: test.saved}).checkAccess(test.now); (err == nil) != test.accepted {
			t.Errorf("%v into %v: %v", test.saved, test.now, err)
		}
	}
}
