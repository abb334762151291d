package cluster

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// precious returns options that no default has. Customers cannot set tags, or give a direct pin three copies.
func precious(namespace string) api.PinOptions {
	o := api.PinOptions{ReplicationFactorMin: 3, ReplicationFactorMax: 3, Name: "precious", Mode: api.ModeRecursive, Protect: true,
		Metadata: map[string]string{"owner": "ann", "year": "2026"}, Priority: api.PriorityHigh, MaxSize: 1 << 20}
	if namespace == defaultNS {
		o.Mode, o.Avoid, o.SpreadBy = api.ModeDirect, []string{"zone=attic"}, []string{"rack"}
	}
	return o
}

func TestPinningAgainChangesOnlyWhatItNames(t *testing.T) {
	for name, test := range map[string]struct {
		again api.PinRequest
		want  func(*api.PinOptions)
	}{
		"nothing":  {api.PinRequest{}, func(o *api.PinOptions) { o.Mode = api.ModeRecursive }},
		"protect":  {api.PinRequest{Options: api.PinOptions{Protect: true}}, func(*api.PinOptions) {}},
		"name":     {api.PinRequest{Options: api.PinOptions{Name: "other"}}, func(o *api.PinOptions) { o.Name = "other" }},
		"metadata": {api.PinRequest{Options: api.PinOptions{Metadata: map[string]string{"year": "2027"}}}, func(o *api.PinOptions) { o.Metadata["year"] = "2027" }},
		"fewer copies by force": {api.PinRequest{Options: factors(1, 1), Force: true},
			func(o *api.PinOptions) { o.ReplicationFactorMin, o.ReplicationFactorMax = 1, 1 }},
		"clear": {api.PinRequest{Reset: api.Reset{Clear: []string{"name", "meta-year", "replication", "avoid", "max-size", "protect"}}, Force: true},
			func(o *api.PinOptions) {
				o.Name, o.ReplicationFactorMin, o.ReplicationFactorMax, o.Avoid, o.MaxSize, o.Protect = "", 2, 2, nil, 0, false
				delete(o.Metadata, "year")
			}},
		"other metadata": {api.PinRequest{Reset: api.Reset{Clear: []string{"metadata"}}, Options: api.PinOptions{Metadata: map[string]string{"a": "1"}}},
			func(o *api.PinOptions) { o.Metadata = map[string]string{"a": "1"} }},
		"replace": {api.PinRequest{Reset: api.Reset{All: true}, Options: api.PinOptions{Name: "plain"}, Force: true},
			func(o *api.PinOptions) {
				*o = api.PinOptions{Name: "plain", Mode: api.ModeRecursive, ReplicationFactorMin: 2, ReplicationFactorMax: 2}
			}},
		"only force": {api.PinRequest{Force: true}, func(o *api.PinOptions) { o.Mode, o.Protect = api.ModeRecursive, false }},
		"update":     {api.PinRequest{Options: api.PinOptions{PinUpdate: testCid(2)}}, func(o *api.PinOptions) { o.Mode, o.PinUpdate = api.ModeRecursive, testCid(2) }},
	} {
		for _, route := range []string{"pin", "bulk"} {
			inBothNamespaces(t, route+" "+name, func(t *testing.T, w *tenantWorld, ns string) {
				w.pin(ns, 2, api.PinOptions{})
				first := w.pin(ns, 1, precious(ns)).Pin
				time.Sleep(time.Hour)
				var warning string
				if test.again.Cid = testCid(1); route == "bulk" {
					warning = w.bulkLine(w.as(ns), api.BulkLine{Cid: testCid(1), Options: test.again.Options, Reset: test.again.Reset, Force: test.again.Force}).Warning
				} else {
					warning = w.write(ns, test.again).Warning
				}
				want := precious(ns)
				test.want(&want)
				if got := w.claim(ns, 1); !got.Options.Same(want) || !got.Created.Equal(first.Timestamp) || warning != "" {
					t.Errorf("got  %+v\nwant %+v\ncreated %s, and first %s; warning %q", got.Options, want, got.Created, first.Timestamp, warning)
				}
				if got := w.get(testCid(1)).LastRequested(); route == "pin" && time.Since(got) > time.Second {
					t.Errorf("holders and GC take the pin for one of %s", got)
				}
			})
		}
	}
}

func TestPinBesideARequestKeepsItsNameShown(t *testing.T) {
	inBothNamespaces(t, "pin", func(t *testing.T, w *tenantWorld, ns string) {
		first := w.write(ns, api.PinRequest{Cid: testCid(1), Claim: requestKey, Options: api.PinOptions{Name: "site", Metadata: map[string]string{"a": "1"}}}).Pin
		time.Sleep(time.Hour)
		got := w.pin(ns, 1, api.PinOptions{Protect: true}).Pin
		if got.Name != "site" || got.Metadata["a"] != "1" || !got.Protect || !got.Timestamp.Equal(first.Timestamp) {
			t.Errorf("the namespace sees %+v", got)
		}
	})
}

func TestClearIsRefusedWithoutTheRightOrAnOption(t *testing.T) {
	inBothNamespaces(t, "pin", func(t *testing.T, w *tenantWorld, ns string) {
		w.pin(ns, 1, precious(ns))
		for option, want := range map[string]api.Code{"protect": api.CodeProtected, "colour": api.CodeInvalid, "erasure": api.CodeInvalid, "meta-": api.CodeInvalid} {
			_, err := w.cluster.Pin(w.as(ns), api.PinRequest{Cid: testCid(1), Reset: api.Reset{Clear: []string{"name", option}}})
			wantCode(t, option, err, want)
		}
		if got := w.claim(ns, 1).Options; !got.Same(precious(ns)) {
			t.Errorf("the pin has %+v", got)
		}
	})
}

func TestCustomerGetsNoDirectPinWithMoreCopiesInTwoSteps(t *testing.T) {
	direct := api.PinOptions{Mode: api.ModeDirect}
	tenants(t, 3, func(c *Config) { c.DefaultMin, c.DefaultMax = 2, 2 }, func(t *testing.T, w *tenantWorld) {
		for i, steps := range [][2]api.PinOptions{{direct, factors(3, 3)}, {factors(3, 3), direct}} {
			w.pin("a", i, steps[0])
			_, err := w.cluster.Pin(w.as("a"), api.PinRequest{Cid: testCid(i), Options: steps[1], Force: true})
			wantCode(t, "the second step", err, api.CodeForbidden)
		}
	})
}
