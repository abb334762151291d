package adder

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

func TestRootNamesTheOptionsWithoutEffect(t *testing.T) {
	const defaults = "&chunker=size-262144&cid-version=0&hash=sha2-256&layout=&mode=recursive&raw-leaves=false&replication-max=0&shard-size=104857600"
	for query, want := range map[string]string{
		"name=a&chunker=size-1024&replication=2":                      "",
		"no-pin=true&name=a&meta-k=v&expire-in=1h&protect=true":       ": expire-in, meta-KEY, name, protect.",
		"no-pin=true&expire-at=2100-01-01&priority=low&max-depth=1":   ": expire-at, mode, priority.",
		"no-pin=true&replication=2&require=a=b":                       "",
		"no-pin=true&meta-holdfast.filename=f&format=car" + defaults:  "",
		"no-pin=true&local=true&replication-max=2&require=a=b":        ": replication-max.",
		"only-hash=true&name=a&require=a=b&erasure=2%2B1":             ": erasure, name, require.",
		"only-hash=true&chunker=size-1024":                            "",
		"format=car&name=a&layout=balanced":                           "",
		"format=car&chunker=size-1024&layout=trickle&raw-leaves=true": ": chunker, layout, raw-leaves.",
		"format=car&cid-version=1":                                    ": cid-version.",
		"format=car&hash=sha2-512":                                    ": hash.",
		"format=car&hash=sha2-512&no-pin=true&name=a":                 ": name. These",
	} {
		values, _ := url.ParseQuery(query)
		params := api.NewAddParams()
		if err := ops.AddParams.Read(&params, param.Source{Query: values, Now: time.Now()}); err != nil {
			t.Fatal(query, err)
		}
		content := tree()
		if root, one, two := sample(); params.Format == "car" {
			content = dir(map[string]files.Node{"f": file(carOf([]cid.Cid{root.Cid()}, root, one, two))})
		}
		out, err := newWorld(1, first, second).added(t.Context(), Config{}, upload(t, content), params)
		if err != nil {
			t.Fatal(query, err)
		}
		if got := out[len(out)-1].Warning; !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got the warning %q, want %q", query, got, want)
		}
	}
}
