package repair

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestStuckPinFromTheFutureIsCounted(t *testing.T) {
	now := time.Unix(2e9, 0)
	for ahead, want := range map[time.Duration]int{-time.Hour: 1, 0: 0, time.Second: 0, 2 * time.Hour: 1} {
		if own, _ := countStuck(map[api.Cid]stuckPin{{}: {requested: now.Add(ahead).Unix()}}, now); own.count != want {
			t.Errorf("a pin requested in %s counts %d times, want %d", ahead, own.count, want)
		}
	}
}
