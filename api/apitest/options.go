package apitest

import (
	"net/url"
	"reflect"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// EveryOption returns options in which every field has a non-default value, taken from the examples
// in api.Options. It fails the test if a field has no example. Shard and Erasure are not set, because they exclude other options.
func EveryOption(t testing.TB) api.PinOptions {
	t.Helper()
	q := url.Values{}
	for _, option := range api.Options {
		for _, p := range option.Params {
			if p.Example != "" {
				q.Set(p.Name, p.Example)
			}
		}
	}
	q.Del("shard")
	q.Del("erasure")
	o, err := api.ReadPinOptions(q, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for i, value := range reflect.ValueOf(o).Fields() {
		if value.IsZero() && i.Name != "Shard" && i.Name != "Erasure" {
			t.Fatalf("%s has no entry in api.Options, or its entry has no example", i.Name)
		}
	}
	return o
}

// Stored returns o without the options that the pinset does not store.
func Stored(o api.PinOptions) api.PinOptions {
	o.Prefer = nil
	return o
}
