package copies

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// GC removes the blocks of a pin that was given up, and what is left of a once complete copy may be the last.
func TestOnceCompleteCopyIsNotGivenUp(t *testing.T) {
	for _, code := range []api.Code{api.CodeTooLarge, api.CodeNoSpace} {
		report := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: code}
		if !GaveUp(report) {
			t.Errorf("%s: a refused pin is not given up", code)
		}
		if report.Reason = api.ReasonIncomplete; GaveUp(report) {
			t.Errorf("%s: a once complete copy is given up", code)
		}
	}
}
