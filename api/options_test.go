package api_test

import (
	"encoding/json"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
)

// Every option survives every encoding.
func TestOptionsRoundTrip(t *testing.T) {
	want := apitest.EveryOption(t)
	read, err := api.ReadPinOptions(want.Query(), time.Now())
	if err != nil || !reflect.DeepEqual(read, want) {
		t.Errorf("as parameters: %v\ngot  %+v\nwant %+v", err, read, want)
	}
	cid, err := api.DecodeCid("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
	if err != nil {
		t.Fatal(err)
	}
	pin := api.Pin{PinOptions: want, Cid: cid, Type: api.TypeData}
	data, err := json.Marshal(pin)
	if err != nil {
		t.Fatal(err)
	}
	var gotPin api.Pin
	if err := json.Unmarshal(data, &gotPin); err != nil || !reflect.DeepEqual(gotPin, pin) {
		t.Errorf("as JSON of a pin: %v\ngot  %+v\nwant %+v", err, gotPin, pin)
	}
	var asLine api.BulkLine // a listed pin is also a valid bulk line
	if err := json.Unmarshal(data, &asLine); err != nil || !reflect.DeepEqual(asLine.Options, want) {
		t.Errorf("as a line that was a pin: %v\ngot  %+v\nwant %+v", err, asLine.Options, want)
	}
	line := api.BulkLine{Cid: cid, Options: want}
	if data, err = json.Marshal(line); err != nil {
		t.Fatal(err)
	}
	var gotLine api.BulkLine
	if err := json.Unmarshal(data, &gotLine); err != nil || !reflect.DeepEqual(gotLine, line) {
		t.Errorf("as a bulk line: %v\ngot  %+v\nwant %+v", err, gotLine, line)
	}
}

func TestMaxSize(t *testing.T) {
	for text, want := range map[string]uint64{"10GiB": 10 << 30, "500MB": 5e8, "1": 1, "0": 0, "-1": 0, "much": 0} {
		o, err := api.ReadPinOptions(url.Values{"max-size": {text}}, time.Now())
		if uint64(o.MaxSize) != want || (err == nil) != (want > 0) || err != nil && api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("%s is read as %d, %v", text, o.MaxSize, err)
		}
	}
	for _, test := range []struct{ own, fetches, want uint64 }{{0, 0, 0}, {5, 0, 5}, {0, 7, 7}, {5, 7, 5}, {9, 7, 7}} {
		o := api.PinOptions{MaxSize: api.Bytes(test.own)}
		if got := o.Most(test.fetches); got != test.want {
			t.Errorf("a pin of %d bytes at most, where %d are fetched, may have %d", test.own, test.fetches, got)
		}
		if o.Exceeded(4) || o.Exceeded(5) != (test.own == 5) {
			t.Errorf("a pin of %d bytes at most is exceeded by 4: %t, by 5: %t", test.own, o.Exceeded(4), o.Exceeded(5))
		}
	}
}

// Each option affects equality, is inherited as its entry says, and leaves the JSON unchanged when
// it is not set.
func TestEachOption(t *testing.T) {
	every := apitest.EveryOption(t)
	every.Shard, every.Erasure = true, "4+2"
	plain, err := json.Marshal(api.Pin{})
	if err != nil {
		t.Fatal(err)
	}
	for _, option := range api.Options {
		var one, none api.PinOptions
		option.Copy(&one, &every)
		if one.Same(none) || !one.Same(one) || !option.Given(&one) || option.Given(&none) {
			t.Errorf("%s: with and without it options are the same", option.Key)
		}
		if got := none.Updating(one); got.Same(one) != (option.Update != api.OfRequest) {
			t.Errorf("%s: an update takes %+v from the other pin", option.Key, got)
		}
		if got := one.Updating(none); got.Same(one) != (option.Update != api.Kept) {
			t.Errorf("%s: an update that asks for it gets %+v", option.Key, got)
		}
		if got := one.Under(none); !got.Same(one) {
			t.Errorf("%s: a line that leaves it open gets %+v", option.Key, got)
		}
		if strings.Contains(string(plain), `"`+option.Key+`"`) != (option.Since == 0 && option.Key != "prefer") { // IPFS Cluster lacks that one
			t.Errorf("%s, of version %d: a pin without it is %s", option.Key, option.Since, plain)
		}
		if one.Since() != max(1, option.Since) || one.AsksNew() != (option.Since > 1) {
			t.Errorf("%s needs version %d, and AsksNew says %t", option.Key, one.Since(), one.AsksNew())
		}
	}
}
