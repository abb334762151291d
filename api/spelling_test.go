package api_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestLenientParameters(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	o, err := api.ReadPinOptions(url.Values{"max-size": {"1,5TB"}, "expire-in": {"30d"}, "require": {"zone:a, disk=ssd"}}, now)
	if err != nil || o.MaxSize != 1.5e12 || !o.ExpireAt.Equal(now.AddDate(0, 0, 30)) || !slices.Equal(o.Require, []string{"zone=a", "disk=ssd"}) {
		t.Errorf("got %+v, %v", o, err)
	}
	for text, want := range map[string]time.Time{"2026-01-01": now, "20260101": now, "60": time.Unix(60, 0), "2026": {}, "01/02/2026": {}} {
		if got, err := api.ParseTime(text); !got.Equal(want) || (err != nil) != want.IsZero() {
			t.Errorf("%q: got %s, %v", text, got, err)
		}
	}
}

func TestLenientJSON(t *testing.T) {
	const start = `{"cid":"bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi",`
	data := []byte(start + `"expire_at":"2030-01-31","metadata":{"year":2024,"ok":true},"max_size":"1.5 GB","export_begins":true,"export_ends":1}`)
	want := api.PinOptions{ExpireAt: time.Date(2030, 1, 31, 0, 0, 0, 0, time.UTC), Metadata: map[string]string{"year": "2024", "ok": "true"}, MaxSize: 1.5e9}
	var line api.BulkLine
	if err := line.UnmarshalJSON(data); err != nil || !line.Options.Same(want) {
		t.Errorf("as a line: %+v, %v", line.Options, err)
	}
	var pin api.Pin
	want.Mode = api.ModeRecursive
	if err := pin.UnmarshalJSON(data); err != nil || !pin.Same(want) {
		t.Errorf("as a pin: %+v, %v", pin.PinOptions, err)
	}
	for rest, want := range map[string]string{
		"\"name\":\"Caf\xe9\"}": "UTF-8", `"name":"a","name":"b"}`: "duplicate key", `"metadata":{"k":"a","k":"b"}}`: "duplicate key",
		`"expire_at":"01/02/2030"}`: "ambiguous", `"metadata":{"k":[]}}`: "give a string",
	} {
		if err := line.UnmarshalJSON([]byte(start + rest)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", rest, err, want)
		}
	}
}
