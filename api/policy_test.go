package api_test

import (
	"reflect"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Only inherited options, or factors that the order names, follow the policy.
func TestAdapt(t *testing.T) {
	order := api.PolicyOrder{Policy: api.Policy{ReplicationFactorMin: 2, ReplicationFactorMax: 3, Require: []string{"region=eu"}, SpreadBy: []string{"zone"}}, FromMin: 1, FromMax: 1}
	eu, us, tape := []string{"region=eu"}, []string{"region=us"}, []string{"disk=tape"}
	pin := func(lo, hi int, require, avoid []string, inherited api.Inherited) api.Pin {
		return api.Pin{PinOptions: api.PinOptions{Name: "a", ReplicationFactorMin: lo, ReplicationFactorMax: hi, Require: require, Avoid: avoid}, Inherited: inherited}
	}
	for name, test := range map[string]struct {
		pin, want api.Pin
		same      bool
	}{
		"nothing was named":           {pin(1, 2, nil, nil, api.Inherited{Replication: true}), pin(2, 3, eu, nil, api.Inherited{Replication: true, Require: true}), false},
		"the old defaults were named": {pin(1, 2, us, tape, api.Inherited{}), pin(1, 2, us, tape, api.Inherited{}), true},
		"factors that follow, too":    {pin(1, 1, us, nil, api.Inherited{}), pin(2, 3, us, nil, api.Inherited{Replication: true}), false},
		"old tags":                    {pin(2, 3, us, tape, api.Inherited{Replication: true, Require: true, Avoid: true}), pin(2, 3, eu, nil, api.Inherited{Replication: true, Require: true}), false},
		"it follows already":          {pin(2, 3, eu, nil, api.Inherited{Replication: true, Require: true}), pin(2, 3, eu, nil, api.Inherited{Replication: true, Require: true}), true},
	} {
		if got, changes := order.Adapt(test.pin); !reflect.DeepEqual(got, test.want) || changes == test.same {
			t.Errorf("%s: %+v, %v", name, got, changes)
		}
	}
	digest, err := multihash.Encode([]byte("tree"), multihash.IDENTITY)
	if err != nil {
		t.Fatal(err)
	}
	files := pin(1, 1, nil, nil, api.Inherited{Replication: true})
	files.Cid, files.Metadata = api.NewCid(cid.NewCidV1(cid.DagProtobuf, digest)), map[string]string{api.MetaFilesOf: "a peer"}
	if _, changes := order.Adapt(files); changes {
		t.Error("a peer's tree of files follows")
	}
}
