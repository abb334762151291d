package state_test

import (
	"reflect"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Every pin option survives the log and a restart, and affects the hash. A newer option is never
// encoded in a version 1 command.
func TestEveryOptionIsKept(t *testing.T) {
	fs := vfs.NewMem()
	p := open(t, fs, "pinset")
	enableNewest(t, p)
	every := apitest.Stored(apitest.EveryOption(t))
	pin := testPin(1, testPeer(1))
	pin.PinOptions = every
	command := state.PinCommand{Pin: pin, At: epoch}
	if result := apply(t, p, 2, command.Encode())[0]; result.Err != nil || !reflect.DeepEqual(result.Pin.PinOptions, every) {
		t.Errorf("%v\ngot  %+v\nwant %+v", result.Err, result.Pin.PinOptions, every)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	p = open(t, fs, "pinset")
	if got, _, err := p.Get(pin.Cid.Cid); err != nil || !reflect.DeepEqual(got.PinOptions, every) {
		t.Errorf("after a start: %v\ngot  %+v\nwant %+v", err, got.PinOptions, every)
	}

	plain := testPin(1, testPeer(1))
	hashOf := func(pin api.Pin) string {
		p := open(t, vfs.NewMem(), "pinset")
		enableNewest(t, p)
		if result := apply(t, p, 2, state.PinCommand{Pin: pin, At: epoch}.Encode())[0]; result.Err != nil {
			t.Fatal(result.Err)
		}
		return mustHash(t, p)
	}
	before := hashOf(plain)
	for _, option := range api.Options {
		if one := plain; option.Key != "prefer" && option.Key != "shard" && option.Key != "erasure" { // these apply to one request only
			option.Copy(&one.PinOptions, &every)
			if hashOf(one) == before {
				t.Errorf("INV-HASH: %s makes no difference", option.Key)
			}
			command := state.PinCommand{Pin: one, At: epoch}
			since := one.Since()
			if len(one.UserAllocations) > 0 { // a request could name holders before they were stored
				since = api.NamedHoldersSince
			}
			if version := command.Encode()[1]; uint32(version) != since || command.Version() != since {
				t.Errorf("%s is in commands of version %d, and came with %d", option.Key, version, since)
			}
		}
	}
}
