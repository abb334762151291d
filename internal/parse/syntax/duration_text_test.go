package syntax

import "testing"

func TestDurationText(t *testing.T) {
	for _, text := range []string{"0s", "1m30s", "10m", "1h30m", "36h", "30d"} {
		if d, err := Duration(text); err != nil || DurationText(d) != text {
			t.Errorf("%s became %s, %v", text, DurationText(d), err)
		}
	}
}
