package importer

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// Lines of any length round-trip, and truncation is an error.
func TestReadPins(t *testing.T) {
	c, err := api.DecodeCid("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
	if err != nil {
		t.Fatal(err)
	}
	var body []byte
	lines, names := restapi.NewPinLines(), []string{"a", strings.Repeat("\"", 70_000), "", "<ü>"}
	for _, name := range names {
		if body, err = lines.Append(body, api.Pin{Cid: c, PinOptions: api.PinOptions{Name: name}}); err != nil {
			t.Fatal(err)
		}
	}
	read := func(in io.Reader) (got []string, failed error) {
		for record, err := range ReadRecords(in) {
			if failed = err; err == nil {
				got = append(got, record.Pin.Name)
			}
		}
		return got, failed
	}
	for _, end := range []string{"", "\n\n"} {
		got, err := read(strings.NewReader(strings.TrimSpace(string(body)) + end))
		if strings.Join(got, "|") != strings.Join(names, "|") || err != nil {
			t.Errorf("%d names, %v", len(got), err)
		}
	}
	if got, err := read(strings.NewReader(string(body[:len(body)-20]))); len(got) != 3 || err == nil {
		t.Errorf("cut off: %d names, %v", len(got), err)
	}
	if got, err := read(io.MultiReader(strings.NewReader(string(body)), iotest.ErrReader(io.ErrUnexpectedEOF))); len(got) != 4 || err == nil {
		t.Errorf("broken off: %d names, %v", len(got), err)
	}
}
