package backup

import (
	"strings"
	"testing"
	"time"
)

func TestMinExpiryKeepsAnExpiredPin(t *testing.T) {
	const line = `{"cid":"bafkqaaa","expire_at":"2020-01-01T00:00:00Z"}`
	now := time.Date(2021, 1, 1, 0, 0, 0, 0, time.UTC)
	for least, expired := range map[time.Time]uint64{{}: 1, now.Add(time.Hour): 0} {
		var got time.Time
		summary, err := Read(strings.NewReader(line), Rules{Now: now, MinExpiry: least}, func(e Entry) error { got = e.Pin.ExpireAt; return nil })
		if err != nil || summary.Expired != expired || !got.Equal(least) {
			t.Errorf("with a minimum of %s, got the expiry %s, %+v, %v", least, got, summary, err)
		}
	}
}
