package rpc

import (
	"bytes"
	"testing"

	"github.com/ugorji/go/codec"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A peer without the TraceParent field skips it, and a request that is not traced does not contain it.
func TestTraceParentIsOptionalOnTheWire(t *testing.T) {
	const parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	id := testCid(t)
	for name, request := range map[string]func(parent string) any{
		"pin":   func(p string) any { return api.PinRequest{Cid: id, RequestID: "r", TraceParent: p} },
		"unpin": func(p string) any { return api.UnpinRequest{Cid: id, RequestID: "r", TraceParent: p} },
		"bulk":  func(p string) any { return api.BulkLine{Cid: id, RequestID: "r", TraceParent: p} },
	} {
		var older struct {
			Cid       api.Cid
			RequestID string
		}
		if err := recode(request(parent), &older); err != nil || older.Cid != id || older.RequestID != "r" {
			t.Errorf("%s: an older peer decodes %+v, %v", name, older, err)
		}
		var newer struct{ TraceParent string }
		if err := recode(request(parent), &newer); err != nil || newer.TraceParent != parent {
			t.Errorf("%s: a newer peer decodes %+v, %v", name, newer, err)
		}
		var wire []byte
		if err := codec.NewEncoderBytes(&wire, handle).Encode(request("")); err != nil || bytes.Contains(wire, []byte("TraceParent")) {
			t.Errorf("%s: without a trace, the request is %q, %v", name, wire, err)
		}
	}
}
