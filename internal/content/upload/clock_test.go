package upload

import (
	"testing"
	"time"
)

func TestUploadOfAWrongClockExpires(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p := newWorld().peer(t)
		store := p.service.store
		store.deps.Wall = func() time.Time { return time.Now().AddDate(1, 0, 0) }
		p.create(10)
		store.deps.Wall = time.Now
		time.Sleep(lifetime)
		if store.sweep(); len(p.files()) > 0 || len(store.reserved) > 0 {
			t.Errorf("files %q, reserved %v", p.files(), store.reserved)
		}
	})
}
