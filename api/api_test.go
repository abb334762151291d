package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	cidText  = "QmP63DkAFEnDYNjDYBpyNDfttu1fvUw99x1brscPzpqmmq"
	peerText = "12D3KooWRvGuvedTvYHPu2Wzqgk4wvRStwoguTFmBid1g2oLtFKP"
)

func TestCodesAndStatuses(t *testing.T) {
	seen := map[int]Code{}
	for _, row := range httpStatuses {
		if got := row.code.HTTPStatus(); got != row.status {
			t.Errorf("%s is %d, want %d", row.code, got, row.status)
		}
		if _, taken := seen[row.status]; !taken {
			seen[row.status] = row.code
		}
	}
	for status, code := range seen {
		if got := CodeOfHTTPStatus(status); got != code {
			t.Errorf("%d means %s, want %s", status, got, code)
		}
	}
	if CodeOfHTTPStatus(418) != CodeInvalid || CodeOfHTTPStatus(599) != CodeInternal || Code("new").HTTPStatus() != 500 {
		t.Error("an unknown status or code is not taken for the nearest known one")
	}
}

func TestErrorsKeepCodeAndCause(t *testing.T) {
	err := fmt.Errorf("pin: %w", Errorf(CodeNoSpace, "disk: %w", io.ErrShortWrite))
	if CodeOf(err) != CodeNoSpace || !errors.Is(err, ErrNoSpace) || !errors.Is(err, io.ErrShortWrite) || errors.Is(err, ErrNotFound) {
		t.Errorf("got %v with code %s", err, CodeOf(err))
	}
	sent := AsError(err)
	if sent.Code != CodeNoSpace || sent.Message != err.Error() {
		t.Errorf("sent as %+v", sent)
	}
	data, _ := json.Marshal(sent)
	var received Error
	if json.Unmarshal(data, &received) != nil || !errors.Is(&received, ErrNoSpace) {
		t.Errorf("received %+v of %s", received, data)
	}
	for err, want := range map[error]Code{nil: "", io.EOF: CodeInternal, context.Canceled: CodeUnavailable, context.DeadlineExceeded: CodeUnavailable} {
		if got := CodeOf(err); got != want {
			t.Errorf("CodeOf(%v) is %q", err, got)
		}
	}
	if AsError(nil) != nil {
		t.Error("no error became one")
	}
}

// A pin as IPFS Cluster's GET /allocations prints it.
const ipfsClusterPin = `{"replication_factor_min":-1,"replication_factor_max":-1,"name":"hello","mode":"recursive","shard_size":0,
 "user_allocations":null,"expire_at":"2026-11-21T00:35:21Z","metadata":{"k":"v"},"pin_update":null,
 "origins":["/ip4/1.2.3.4/tcp/1/p2p/` + peerText + `"],
 "cid":"` + cidText + `","type":"pin","allocations":[],"max_depth":-1,"reference":null,
 "timestamp":"2026-11-20T23:35:21Z"}`

func TestReasonOf(t *testing.T) {
	known := Errorf(CodeUnavailable, "no block came").Because(ReasonNoProgress)
	for _, test := range []struct {
		err  error
		want PinReason
	}{
		{nil, ""},
		{known, ReasonNoProgress},
		{fmt.Errorf("fetch a: %w", known), ReasonNoProgress},
		{AsError(Errorf(CodeInternal, "again: %w", fmt.Errorf("fetch a: %w", known))), ReasonNoProgress},
		{Errorf(CodeUnauthorized, "the node %w", ErrNodeAway), ReasonDenied},
		{Errorf(CodeUnavailable, "the node %w", ErrNodeAway), ReasonNodeDown},
		{fmt.Errorf("ask: %w", context.DeadlineExceeded), ReasonTimeout},
		{fmt.Errorf("write: %w", ErrNoSpace), ReasonDiskFull},
		{errors.New("who knows"), ReasonInternal},
	} {
		if got := ReasonOf(test.err); got != test.want {
			t.Errorf("%v: %q, want %q", test.err, got, test.want)
		}
	}
	for _, code := range Codes() {
		if reason := ReasonOf(&Error{Code: code}); !slices.Contains(PinReasons(), reason) {
			t.Errorf("%s has the reason %q", code, reason)
		}
	}
}

func TestPinJSON(t *testing.T) {
	var pin Pin
	if err := json.Unmarshal([]byte(ipfsClusterPin), &pin); err != nil {
		t.Fatal(err)
	}
	data, err := json.Marshal(pin)
	if err != nil {
		t.Fatal(err)
	}
	var got, want map[string]any
	if err := errors.Join(json.Unmarshal(data, &got), json.Unmarshal([]byte(ipfsClusterPin), &want)); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	if !pin.IsEverywhere() || pin.Mode != ModeRecursive || !pin.Expired(pin.ExpireAt) || pin.Expired(pin.ExpireAt.Add(-1)) {
		t.Errorf("read as %+v", pin)
	}
	var direct Pin
	if err := json.Unmarshal([]byte(`{"cid":"`+cidText+`","max_depth":0}`), &direct); err != nil || direct.Mode != ModeDirect || direct.Type != TypeData {
		t.Errorf("a pin of depth 0 was read as %+v, %v", direct, err)
	}
	for _, bad := range []string{`{"cid":"x"}`, `{"cid":7}`, `{"origins":["/ip4/1.2.3.4/tcp/1"]}`, `{"allocations":["x"]}`} {
		if err := json.Unmarshal([]byte(bad), &pin); err == nil {
			t.Errorf("%s was read", bad)
		}
	}
}

func TestPinOptionsAreChecked(t *testing.T) {
	many := map[string]string{}
	for i := range MaxMetadataKeys + 1 {
		many[fmt.Sprint(i)] = ""
	}
	for name, o := range map[string]PinOptions{
		"mode":           {Mode: "deep"},
		"min over max":   {ReplicationFactorMin: 3, ReplicationFactorMax: 2},
		"half of -1":     {ReplicationFactorMin: -1, ReplicationFactorMax: 2},
		"below -1":       {ReplicationFactorMin: -2},
		"name":           {Name: strings.Repeat("x", MaxNameBytes+1)},
		"metadata keys":  {Metadata: many},
		"metadata bytes": {Metadata: map[string]string{"k": strings.Repeat("x", MaxMetadataBytes)}},
		"empty key":      {Metadata: map[string]string{"": "x"}},
	} {
		if err := o.Validate(); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := (&PinOptions{ReplicationFactorMin: 2}).Validate(); err != nil {
		t.Error(err)
	}
}

func TestTrackerStatus(t *testing.T) {
	for _, row := range statusNames {
		data, err := json.Marshal(row.status)
		var back TrackerStatus
		if err != nil || json.Unmarshal(data, &back) != nil || back != row.status {
			t.Errorf("%s became %s and then %d", row.name, data, back)
		}
	}
	filter, err := ParseTrackerStatus("pinned, queued")
	if err != nil || !StatusPinQueued.Match(filter) || StatusPinning.Match(filter) || filter.String() != "pinned,pin_queued,unpin_queued" {
		t.Errorf("filter %s, %v", filter, err)
	}
	if !StatusRemote.Match(StatusUndefined) {
		t.Error("no filter does not select everything")
	}
	for _, bad := range []string{"zzz", "pinned,zzz", "undefined"} {
		if _, err := ParseTrackerStatus(bad); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

func TestGlobalPinInfoJSON(t *testing.T) {
	text := `{"cid":"` + cidText + `","name":"bad","allocations":[],"origins":[],"created":"2026-11-20T23:35:26Z","metadata":null,
 "peer_map":{"` + peerText + `":{"peername":"peerA","ipfs_peer_id":"` + peerText + `",
 "ipfs_peer_addresses":["/ip4/203.0.113.7/tcp/4001/p2p/` + peerText + `"],"status":"pin_error","timestamp":"2026-11-20T23:35:26.033Z",
 "error":"x","attempt_count":1,"priority_pin":true}}}`
	var info GlobalPinInfo
	if err := json.Unmarshal([]byte(text), &info); err != nil {
		t.Fatal(err)
	}
	data, err := json.Marshal(info)
	if err != nil {
		t.Fatal(err)
	}
	var got, want map[string]any
	if err := errors.Join(json.Unmarshal(data, &got), json.Unmarshal([]byte(text), &want)); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	if created := info.Created; !created.Equal(time.Date(2026, 11, 20, 23, 35, 26, 0, time.UTC)) {
		t.Errorf("created %s", created)
	}
}

// The fast path for CID-only lines agrees with the JSON decoder.
func TestBulkLineCidOnly(t *testing.T) {
	const v0, v1 = "QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWKPbdG", "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"
	for _, data := range []string{
		`{"cid":"` + v0 + `"}`, `{"cid":"` + v1 + `"}`, `{"cid":"` + v1 + `/a/b"}`, `{"cid":"` + v1[:20] + `"}`, `{"cid":"x"}`,
		`{"cid":""}`, `{"cid":"}`, `{"cid":"` + v1, `{"cid":"` + v1 + `\u0041"}`, `{"cid":"` + v1 + `","unpin":"` + v0 + `"}`,
		`{"cid":"` + v1 + `","name":"a"}`,
	} {
		var direct, spaced BulkLine
		err, want := direct.UnmarshalJSON([]byte(data)), spaced.UnmarshalJSON([]byte("{ "+data[1:]))
		if fmt.Sprint(err) != fmt.Sprint(want) || !reflect.DeepEqual(direct, spaced) {
			t.Errorf("%s: %+v, %v; with a space %+v, %v", data, direct, err, spaced, want)
		}
	}
}

// A depth is converted to a mode, also in IPFS Cluster's format. An invalid depth is rejected.
func TestBulkLineWithDepth(t *testing.T) {
	const pin = `{"cid":"bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy",`
	for depth, mode := range map[string]PinMode{"-1": "", "0": ModeDirect, "1": "recursive-1", `64,"mode":"recursive"`: "recursive-64",
		`3,"mode":"recursive-3"`: "recursive-3", `-1,"mode":"direct"`: ModeDirect, `0,"mode":"recursive"`: ModeRecursive} {
		for _, space := range []string{"", " "} { // a space forces the slow path
			var line BulkLine
			if err := line.UnmarshalJSON(fmt.Appendf(nil, `%s%s"max_depth":%s}`, pin, space, depth)); err != nil || line.Options.Mode != mode {
				t.Errorf("depth %s: mode %q, %v", depth, line.Options.Mode, err)
			}
		}
	}
	for _, rest := range []string{`"max_depth":65}`, `"max_depth":3,"mode":"recursive-2"}`, `"mode":"direct","max_depth":2}`, `"max_depth":-2}`} {
		if err := new(BulkLine).UnmarshalJSON([]byte(pin + rest)); CodeOf(err) != CodeInvalid || !strings.Contains(err.Error(), "max_depth") {
			t.Errorf("%s: %v", rest, err)
		}
	}
}

func TestModesAndDepths(t *testing.T) {
	modes := []PinMode{ModeDirect, "recursive-1", "recursive-2", "recursive-64", ModeRecursive} // each covers those before it
	for i, mode := range modes {
		if again, err := ParsePinMode(string(mode)); err != nil || again != mode {
			t.Errorf("%s is read as %q, %v", mode, again, err)
		}
		if again, err := ModeOfDepth(mode.MaxDepth()); err != nil || again != mode {
			t.Errorf("%s has depth %d, which is %q, %v", mode, mode.MaxDepth(), again, err)
		}
		for j, other := range modes {
			if mode.Covers(other) != (i >= j) {
				t.Errorf("%s covers %s: %t", mode, other, i < j)
			}
		}
	}
	for _, text := range []string{"recursive-0", "recursive-65", "recursive-02", "recursive-+2", "recursive--1", "recursive-", "Recursive-2", "deep"} {
		if mode, err := ParsePinMode(text); CodeOf(err) != CodeInvalid {
			t.Errorf("%s is read as %q, %v", text, mode, err)
		}
	}
	for query, want := range map[string]PinMode{"max-depth=2": "recursive-2", "mode=recursive&max-depth=0": ModeDirect, "mode=recursive-2&max-depth=2": "recursive-2",
		"max-depth=-1": ModeRecursive, "mode=direct&max-depth=2": "", "max-depth=65": "", "max-depth=-2": "", "max-depth=two": ""} {
		q, err := url.ParseQuery(query)
		if err != nil {
			t.Fatal(err)
		}
		o, err := ReadPinOptions(q, time.Now())
		if want == "" && CodeOf(err) != CodeInvalid || want != "" && (err != nil || o.Mode != want) {
			t.Errorf("%s: mode %q, %v; want %q", query, o.Mode, err, want)
		}
	}
	if some := (PinOptions{Mode: "recursive-1"}); some.Since() != 6 || (PinOptions{Mode: ModeDirect}).Since() != 1 {
		t.Error("peers that do not know pins of some levels must not get them")
	}
	var pin Pin
	if err := json.Unmarshal([]byte(`{"mode":"recursive","max_depth":2}`), &pin); err != nil || pin.Mode != "recursive-2" || pin.MaxDepth != 2 {
		t.Errorf("a pin of the incumbent: %+v, %v", pin, err)
	}
}
