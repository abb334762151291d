package rpc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// lateTransport writes its reply after the call was abandoned.
type lateTransport struct {
	Transport
	written chan struct{}
}

func (l lateTransport) Call(_ context.Context, _ peer.ID, _, _ string, _, out any) error {
	reply := out.(*Reply[uint64])
	reply.Value = 1
	go func() {
		reply.Value = 2
		close(l.written)
	}()
	return api.Errorf(api.CodeUnavailable, "it takes too long")
}

// A reply that may still be arriving is never read.
func TestLateReplyIsIgnored(t *testing.T) {
	late := lateTransport{written: make(chan struct{})}
	index, err := NewClient(late).ReadIndex(t.Context(), "a peer")
	if api.CodeOf(err) != api.CodeUnavailable || index != 0 {
		t.Errorf("%d, %v", index, err)
	}
	<-late.written
}

// A multi-line dial error is reported on one line.
func TestUnreachableInOneLine(t *testing.T) {
	for said, want := range map[string]string{
		"stream reset": "stream reset",
		"failed to dial: failed to dial 12D3KooWx: all dials failed\n  * [/ip4/10.0.0.2/tcp/9096] dial backoff":                                                "/ip4/10.0.0.2/tcp/9096: a recent dial failed",
		"failed to dial 12D3KooWx: all dials failed\n  * [/ip4/10.0.0.2/tcp/9096] i/o timeout\n  * [/ip6/::1/tcp/9096] refused\n    ... skipping 2 errors ...": "/ip4/10.0.0.2/tcp/9096: i/o timeout; /ip6/::1/tcp/9096: refused; ... skipping 2 errors ...",
	} {
		cause := errors.New(said)
		err := wireError("b", cause)
		if want = fmt.Sprintf("peer %s cannot be reached: %s", peer.ID("b"), want); err.Error() != want || !errors.Is(err, cause) || api.CodeOf(err) != api.CodeUnavailable {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// Empty fields are omitted, and the others keep the names that all versions use.
func TestBulkLinesOnTheWire(t *testing.T) {
	id, err := api.DecodeCid("bafkqaaa")
	if err != nil {
		t.Fatal(err)
	}
	sent := api.BulkLine{Line: 1, Cid: id, Options: api.PinOptions{ReplicationFactorMax: 2, Name: "a", Metadata: map[string]string{}}}
	var fields struct {
		Options map[string]any
		Path    *string
	}
	var came api.BulkLine
	if err := errors.Join(recode(sent, &fields), recode(sent, &came)); err != nil {
		t.Fatal(err)
	}
	if names := slices.Sorted(maps.Keys(fields.Options)); fields.Path != nil || !slices.Equal(names, []string{"metadata", "name", "replication_factor_max"}) {
		t.Errorf("sent as %+v", fields)
	}
	if !reflect.DeepEqual(came, sent) {
		t.Errorf("%+v came as %+v", sent, came)
	}
	for _, of := range []reflect.Type{reflect.TypeFor[api.PinOptions](), reflect.TypeFor[api.Pin]()} {
		for field := range of.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			// These have no JSON name, and no earlier version has the field.
			if tag, has := field.Tag.Lookup("codec"); has && field.Name != "Claimed" && field.Name != "Renewed" && tag != name+",omitempty" {
				t.Errorf("%s is sent as %q, and earlier versions know it as %q", field.Name, tag, name)
			}
		}
	}
}
