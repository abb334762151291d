package cluster

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// wantDeepEntry expects a recursive entry for CID 1 that is kept for a day from now, also by an export.
func (w *tenantWorld) wantDeepEntry(namespace string) {
	w.t.Helper()
	entry := w.claim(trash.Of(namespace), 1)
	entry = trash.Hide(trash.Original(entry), entry.Created, entry.Options.ExpireAt, "")
	if mode, left := entry.Options.Mode, time.Until(entry.Options.ExpireAt); mode != api.ModeRecursive || left.Round(time.Minute) != 24*time.Hour {
		w.t.Errorf("%s keeps a %s entry for %v", namespace, mode, left)
	}
}

// INV-TRASH: of two unpins of a CID, the trash keeps the greater depth until the later time.
func TestSecondUnpinLosesNoContent(t *testing.T) {
	type unpin struct {
		mode              api.PinMode
		retention, expiry time.Duration
	}
	const day = 24 * time.Hour
	for name, unpins := range map[string][]unpin{
		"deeper":               {{api.ModeDirect, day, 0}, {api.ModeRecursive, day, 0}},
		"deeper and shorter":   {{api.ModeDirect, day, 0}, {api.ModeRecursive, time.Hour, 0}},
		"deeper and expiring":  {{api.ModeDirect, day, 0}, {api.ModeRecursive, day, time.Hour}},
		"shallower":            {{api.ModeRecursive, day, 0}, {api.ModeDirect, time.Hour, 0}},
		"shallower and longer": {{api.ModeRecursive, time.Hour, 0}, {api.ModeDirect, day, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, namespace := range []string{"a", defaultNS} {
				tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
					w.provide(1, 500)
					for _, u := range unpins {
						options := api.PinOptions{Mode: u.mode}
						if u.expiry > 0 {
							options.ExpireAt = time.Now().Add(u.expiry)
						}
						w.keepTrash(namespace, u.retention)
						w.pin(namespace, 1, options)
						w.unpin(namespace, 1)
					}
					w.wantDeepEntry(namespace)
				})
			}
		})
	}
}

func TestImportKeepsTheDeeperEntry(t *testing.T) {
	ago := map[api.PinMode]time.Duration{api.ModeRecursive: time.Hour}
	for _, modes := range [][]api.PinMode{{api.ModeDirect, api.ModeRecursive}, {api.ModeRecursive, api.ModeDirect}} {
		tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
			for _, mode := range append(modes, modes...) {
				w.importEntry(api.Claim{Namespace: "a", Bytes: 500, Options: api.PinOptions{Mode: mode}}, ago[mode])
			}
			w.wantDeepEntry("a")
		})
	}
}
