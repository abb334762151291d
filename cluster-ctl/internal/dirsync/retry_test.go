package dirsync

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestSlowFailuresAreRepeatedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		attempts := 0
		err := new(run).retry(t.Context(), func(context.Context) error {
			attempts++
			time.Sleep(time.Minute) // as a peer waits for holders that receive nothing
			return api.Errorf(api.CodeUnknownOutcome, "too few replicas")
		})
		if api.CodeOf(err) != api.CodeUnknownOutcome || attempts != 2 {
			t.Errorf("%v after %d attempts", err, attempts)
		}
	})
}
