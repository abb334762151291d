package backup_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// Every pin option survives export and import.
func TestEveryOptionIsExported(t *testing.T) {
	want := apitest.EveryOption(t)
	cid, err := api.DecodeCid("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	w := backup.NewWriter(&file)
	if err := w.Write(api.Pin{PinOptions: want, Cid: cid, Type: api.TypeData}); err != nil {
		t.Fatal(err)
	}
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	summary, err := backup.Read(&file, backup.Rules{}, func(e backup.Entry) error {
		if !reflect.DeepEqual(e.Pin.PinOptions, want) {
			t.Errorf("got  %+v\nwant %+v", e.Pin.PinOptions, want)
		}
		return nil
	})
	if err != nil || summary.Pins != 1 || len(summary.Warnings) > 0 {
		t.Errorf("%+v, %v", summary, err)
	}
}
