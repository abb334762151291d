package api_test

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
)

// listedPins returns pins as listings and exports write them.
func listedPins(t testing.TB) []api.Pin {
	t.Helper()
	c, err := api.DecodeCid("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
	if err != nil {
		t.Fatal(err)
	}
	holder, err := api.DecodePeer("12D3KooWP9gHrt3fAnsRSUiFw2cvJMMR1AJfDoPCWvBNpPtc2mp8")
	if err != nil {
		t.Fatal(err)
	}
	pin := api.Pin{Cid: c, Type: api.TypeData, MaxDepth: -1, Timestamp: time.Unix(1e9, 5000).UTC(), Revision: 7,
		PinOptions: api.PinOptions{Name: "Büro", Mode: api.ModeRecursive, ReplicationFactorMin: -1, ReplicationFactorMax: -1}}
	held := pin
	held.Allocations, held.UserAllocations = []peer.ID{holder, holder}, []peer.ID{}
	held.Metadata, held.ShardSize, held.PinUpdate = map[string]string{"a": "b", "c": ""}, 1<<40, c
	held.Mode, held.MaxDepth, held.ExpireAt = api.ModeDirect, 0, time.Unix(2e9, 0).UTC()
	return []api.Pin{pin, held}
}

// Listed pins take the fast path unless they use rare options.
func TestListedPinsUseFastPath(t *testing.T) {
	var r api.PinReader
	for _, pin := range listedPins(t) {
		text, err := json.Marshal(pin)
		var got api.Pin
		if err != nil || !r.ReadPlain(text, &got) || !reflect.DeepEqual(got, pin) {
			t.Errorf("%s became %+v, %v", text, got, err)
		}
	}
	every := listedPins(t)[0]
	every.PinOptions = apitest.EveryOption(t)
	text, err := json.Marshal(every)
	var got, want api.Pin
	if err != nil || r.Read(text, &got) != nil || json.Unmarshal(text, &want) != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s became %+v, want %+v, %v", text, got, want, err)
	}
}

// FuzzPinReader compares the fast path with encoding/json.
func FuzzPinReader(f *testing.F) {
	for _, pin := range listedPins(f) {
		text, err := json.Marshal(pin)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text))
	}
	const cid = `{"cid":"bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"`
	for _, more := range []string{``, `,"name":"a","name":"b"`, `,"Name":"a"`, `,"name":"\u0061"`, `,"name":null`, `,"name":"` + "\xff" + `"`, `,"max_depth":0`,
		`,"max_depth":3`, `,"max_depth":0,"mode":"recursive"`, `,"mode":""`, `,"mode":"odd"`, `,"type":"shard-pin"`, `,"shard_size":01`, `,"shard_size":1.5`, `,"shard_size":-1`, `,"shard_size":18446744073709551616`,
		`,"replication_factor_min":-0`, `,"replication_factor_min":-`, `,"metadata":{}`, `,"metadata":{"a":"b","a":"c"}`, `,"metadata":{"a":1}`, `,"metadata":{"":""}`, `,"allocations":[""]`, `,"allocations":["x"]`,
		`,"origins":[]`, `,"origins":["/x"]`, `,"expire_at":"2030-01-31T12:00:00+01:00"`, `,"expire_at":"tomorrow"`, `,"reference":""`, `,"pin_update":""`, `,"protect":false`, `,"unpin":"x"`, `,`, ` `, `}`} {
		f.Add(cid + more + `}`)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var r api.PinReader
		var got, want api.Pin
		if r.ReadPlain([]byte(text), &got) {
			if err := json.Unmarshal([]byte(text), &want); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v, want %+v, %v", got, want, err)
			}
		}
		var line, slow api.BulkLine
		if line.UnmarshalJSON([]byte(text)) != nil {
			return
		}
		// A space forces the slow path.
		if err := slow.UnmarshalJSON([]byte(" " + text)); err != nil || !reflect.DeepEqual(line, slow) {
			t.Errorf("a line: got %+v, want %+v, %v", line, slow, err)
		}
	})
}
