package ops

import (
	"context"
	"net/url"
	"reflect"
	"testing"

	"github.com/ugorji/go/codec"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

func TestConvertRespondsWithAPinAndAWarning(t *testing.T) {
	pin, warning := Convert.Sample.Pin, ""
	handle := func(context.Context, ConvertRequest) (ConvertResult, error) {
		return ConvertResult{pin, "crowded"}, nil
	}
	source := param.Source{Query: url.Values{"to": {ToShards}}, Path: func(string) string { return pin.Cid.String() }}
	for body, err := range Convert.Bind(handle).Endpoints()[0].Serve(t.Context(), operation.Request{Source: source, Warn: func(text string) { warning = text }}) {
		if err != nil || !reflect.DeepEqual(body, pin) {
			t.Errorf("got %+v, %v", body, err)
		}
	}
	if warning != "crowded" {
		t.Errorf("the warning is %q", warning)
	}
}

// Peers of earlier releases send and expect a pin.
func TestConvertResultIsAPinBetweenPeers(t *testing.T) {
	var pin api.Pin
	var result ConvertResult
	for _, call := range []struct{ sent, received any }{{ConvertResult{Convert.Sample.Pin, "crowded"}, &pin}, {Convert.Sample.Pin, &result}} {
		var data []byte
		codec.NewEncoderBytes(&data, new(codec.MsgpackHandle)).MustEncode(call.sent)
		codec.NewDecoderBytes(data, new(codec.MsgpackHandle)).MustDecode(call.received)
	}
	if want := Convert.Sample.Pin; pin.Cid != want.Cid || !reflect.DeepEqual(pin.Sharding, want.Sharding) || !reflect.DeepEqual(result.Pin, pin) {
		t.Errorf("received %+v and %+v", pin, result)
	}
}
