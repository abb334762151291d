package adder

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

func TestPinsGetTheNamesOfTheirFiles(t *testing.T) {
	for _, test := range []struct {
		files   []string
		wrap    bool
		options api.PinOptions
		want    []string
	}{
		{files: []string{"a.pdf", "b.pdf"}, want: []string{"a.pdf", "b.pdf"}},
		{files: []string{"site/a", "site/b"}, want: []string{"site"}},
		{files: []string{"site/a", "b.pdf"}, wrap: true, want: []string{"Directory with b.pdf, site"}},
		{files: []string{""}, want: []string{""}},
		{files: []string{""}, wrap: true, want: []string{""}},
		{files: []string{"a.pdf"}, options: api.PinOptions{Name: "mine"}, want: []string{""}},
		{files: []string{"a.pdf"}, options: api.PinOptions{Metadata: map[string]string{"k": "v"}}, want: []string{""}},
		{files: []string{"a.pdf"}, options: api.PinOptions{Metadata: map[string]string{filename.Key: ""}}, want: []string{""}},
		{files: []string{"a.pdf"}, options: api.PinOptions{Metadata: map[string]string{filename.Key: "chosen"}}, want: []string{"chosen"}},
	} {
		w, params := newWorld(1, first), api.NewAddParams()
		params.Wrap, params.Name, params.Metadata = test.wrap, test.options.Name, test.options.Metadata
		var list []part
		for _, name := range test.files {
			list = append(list, part{name, strings.NewReader("content of " + name)})
		}
		_, err := w.added(t.Context(), Config{}, parts(t, list...), params)
		var got []string
		for _, pin := range w.pins {
			got = append(got, pin.Options.Metadata[filename.Key])
		}
		if slices.Sort(got); err != nil || !slices.Equal(got, test.want) {
			t.Errorf("%+v: got %q, %v", test, got, err)
		}
	}
}
