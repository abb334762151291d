package show

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestLongWaitIsLoggedWithoutATerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text, json strings.Builder
		inText, inJSON := (&Screen{Err: &text}).Live(), (&Screen{Err: &json, JSON: true}).Live()
		for range 90 {
			inText.Set("waiting", []string{"peer1: pinning"})
			inJSON.Set("waiting", nil)
			time.Sleep(time.Second)
		}
		if inText.Clear(); text.String() != strings.Repeat("waiting\n  peer1: pinning\n", 2) || json.Len() > 0 {
			t.Errorf("%q, and with JSON %q", &text, &json)
		}
	})
}
