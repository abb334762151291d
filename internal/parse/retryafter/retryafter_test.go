package retryafter

import (
	"net/http"
	"testing"
	"time"
)

var now = time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)

func TestParse(t *testing.T) {
	const earlier, later = "Thu, 31 Jan 2030 11:59:00 GMT", "Thu, 31 Jan 2030 12:01:00 GMT"
	for _, test := range []struct {
		text, date string
		pause      time.Duration
		valid      bool
	}{
		{"", "", 0, false}, {"soon", "", 0, false}, {"-5", "", 0, false},
		{"0", "", 0, true}, {"1.5", "", 1500 * time.Millisecond, true},
		{later, "", time.Minute, true}, {later, earlier, 2 * time.Minute, true}, {earlier, "", 0, true},
	} {
		if pause, valid := Parse(http.Header{"Retry-After": {test.text}, "Date": {test.date}}, now); pause != test.pause || valid != test.valid {
			t.Errorf("%+v: %s, %t", test, pause, valid)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"0", "-1", "NaN", "Inf", "99999999999999999999", "Fri, 31 Dec 9999 23:59:59 GMT"} {
		f.Add(text, "")
	}
	f.Fuzz(func(t *testing.T, text, date string) {
		if pause, valid := Parse(http.Header{"Retry-After": {text}, "Date": {date}}, now); pause < 0 || pause > 0 && !valid {
			t.Error(pause, valid)
		}
	})
}
