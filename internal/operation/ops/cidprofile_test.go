package ops

import (
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

func TestCidProfileWithOtherParameters(t *testing.T) {
	const profile = "cid-profile=unixfs-v1-2025"
	for text, want := range map[string]string{
		"":                                    "unixfs size-262144 v0 raw=false links=0",
		profile:                               "unixfs size-1048576 v1 raw=true links=1024",
		"format=unixfs-v1-2025":               "unixfs size-1048576 v1 raw=true links=1024",
		profile + "&chunker=size-262144":      "unixfs size-262144 v1 raw=true links=1024",
		profile + "&cid-version=0":            "unixfs size-1048576 v0 raw=true links=1024",
		profile + "&raw-leaves=false":         "unixfs size-1048576 v1 raw=false links=1024",
		profile + "&format=car":               "cannot be used with format=car",
		"cid-profile=v1":                      "use unixfs-v1-2025",
		"format=unixfs-v1-2025&cid-profile=x": "use unixfs-v1-2025",
	} {
		query, _ := url.ParseQuery(text)
		p, again := api.NewAddParams(), api.NewAddParams()
		if err := AddParams.Read(&p, param.Source{Query: query}); err != nil {
			if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %s", text, err, want)
			}
			continue
		}
		if got := fmt.Sprintf("%s %s v%d raw=%t links=%d", p.Format, p.Chunker, p.CidVersion, p.RawLeaves, p.Unixfs.FileLinks); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
		sent := AddParams.Values(p)
		if err := AddParams.Read(&again, param.Source{Query: sent}); err != nil || !reflect.DeepEqual(again, p) {
			t.Errorf("%s: a client sends %v, which gives %+v, %v", text, sent, again, err)
		}
		if olderPeerAccepts := sent.Get("format") == "unixfs"; olderPeerAccepts != (text == "") || sent.Has("cid-profile") == (text == "") {
			t.Errorf("%s: a client sends %v", text, sent)
		}
	}
}
