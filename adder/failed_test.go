package adder

import (
	"bytes"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

func TestFailedUploadsCannotFillTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const quota = 2 << 20
		w := newTenant(api.Quota{MaxBytes: quota}, api.NamespaceUsage{})
		a, seed := w.adder(), uint64(0)
		a.deps.Unpinned = share.NewUnpinned(a.deps.Namespace, func() uint64 { return 0 }, nil)
		add := func(what string, size int, want api.Code) error {
			t.Helper()
			seed++
			err := a.Add(actingIn(t, "acme"), parts(t, part{"x", bytes.NewReader(noise(seed, size))}), api.NewAddParams(),
				func(api.AddedOutput) error { return nil })
			if api.CodeOf(err) != want {
				t.Fatalf("%s: got %v, want %q", what, err, want)
			}
			return err
		}
		add("too large", quota+1, api.CodeOverQuota)
		for range 5 {
			add("after one failure", quota-4096, "")
		}
		for range 10 {
			add("too large", quota+1, api.CodeOverQuota)
		}
		refusal := add("after many failures", quota-4096, api.CodeOverQuota)
		wait, err := time.ParseDuration(regexp.MustCompile(`\d[\dhm]*s\b`).FindString(refusal.Error()))
		if err != nil || wait > time.Hour {
			t.Fatalf("no wait of up to an hour in: %v", refusal)
		}
		time.Sleep(wait)
		add("after the advised wait", quota-4096, "")
	})
}
