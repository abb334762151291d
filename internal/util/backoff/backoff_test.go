package backoff

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		if !Sleep(t.Context(), time.Minute) || time.Since(begun) != time.Minute {
			t.Errorf("ended after %s", time.Since(begun))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begun = time.Now()
		if Sleep(ctx, time.Minute) || time.Since(begun) != time.Second {
			t.Errorf("with a context that ended it took %s", time.Since(begun))
		}
		if Sleep(ctx, 0) {
			t.Error("a context that has ended allows to go on")
		}
	})
}

func TestExponential(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(20*time.Millisecond, 100*time.Millisecond)
		for _, want := range []time.Duration{20, 40, 80, 100, 100, 0, 20, 40} {
			if want == 0 {
				p.Reset()
				continue
			}
			begun, next := time.Now(), p.Next()
			if !p.Wait(t.Context()) || time.Since(begun) != want*time.Millisecond || next != time.Since(begun) {
				t.Errorf("waited %s and said %s, want %d ms", time.Since(begun), next, want)
			}
		}
	})
}
