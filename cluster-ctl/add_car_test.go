package main

import (
	"io"
	"mime/multipart"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

func TestCARMustBeCompleteUnlessItIsCalledAPart(t *testing.T) {
	half := &fake.Service{OnAdd: func(_ *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error {
		if !params.Partial && !params.NoPin {
			return api.Errorf(api.CodeInvalid, "CAR is incomplete")
		}
		return emit(api.AddedOutput{Cid: sumOf([]byte("root")), Missing: new(sumOf([]byte("leaf")))})
	}}
	server := httptest.NewServer(restapi.New(half, half, restapi.Config{}))
	defer server.Close()
	for flags, want := range map[string]int{"": 2, "--no-pin": 2, "--complete": 2, "--partial": 0, "--partial --no-pin": 0, "--partial --complete": 1} {
		p := &program{in: strings.NewReader("half"), Screen: show.Screen{Out: io.Discard, Err: io.Discard}}
		if got := p.run(t.Context(), strings.Fields("cluster-ctl --host "+server.URL+" add --format car "+flags+" -")); got != want {
			t.Errorf("%q: exit code %d, want %d", flags, got, want)
		}
	}
}
