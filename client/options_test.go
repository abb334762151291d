package client_test

import (
	"iter"
	"reflect"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// Every option reaches the service and comes back in the write result, in Allocation and in listings.
func TestEveryOptionRoundTrip(t *testing.T) {
	want := apitest.EveryOption(t)
	var stored api.Pin
	c := serve(t, &fake.Service{
		OnPin: func(r api.PinRequest) (api.PinResult, error) {
			stored = api.Pin{PinOptions: r.Options, Cid: r.Cid, Type: api.TypeData, MaxDepth: r.Options.Mode.MaxDepth(), Allocations: r.Options.UserAllocations}
			return api.PinResult{Pin: stored}, nil
		},
		OnAllocation:  func(api.Cid) (api.Pin, error) { return stored, nil },
		OnAllocations: func(api.PinFilter) iter.Seq2[api.Pin, error] { return fake.Yields(nil, stored) },
	})
	result, err := c.Pin(t.Context(), cidA, want)
	if err != nil {
		t.Fatal(err)
	}
	for name, pin := range map[string]api.Pin{"answer": result.Pin, "by itself": must(c.Allocation(t.Context(), cidA)), "list": collect(t, c.Allocations(t.Context(), api.PinFilter{}))[0]} {
		if !reflect.DeepEqual(pin.PinOptions, want) {
			t.Errorf("%s:\ngot  %+v\nwant %+v", name, pin.PinOptions, want)
		}
	}
}
