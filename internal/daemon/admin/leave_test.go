package admin

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A hung peer is detected, and an occasionally slow one is not.
func TestAwaitHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun, sockErr := time.Now(), 0
		err := awaitHang(t.Context(), func(ctx context.Context) error {
			if sockErr++; sockErr%3 == 0 && time.Since(begun) < time.Hour {
				return nil
			}
			<-ctx.Done()
			return ctx.Err()
		})
		if waited := time.Since(begun); api.CodeOf(err) != api.CodeUnavailable || waited < time.Hour || waited > time.Hour+2*time.Minute {
			t.Errorf("%v after %s", err, waited)
		}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Minute, cancel)
		if err := awaitHang(ctx, func(context.Context) error { return nil }); err != nil {
			t.Errorf("who has its answer waits for no other: %v", err)
		}
	})
}
