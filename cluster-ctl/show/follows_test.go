package show

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestFollowsSayWhatTheyWaitFor(t *testing.T) {
	old, _ := api.DecodeCid("bafkqaalb")
	next, _ := api.DecodeCid("bafkqaalc")
	for want, f := range map[string]api.Follow{
		"waiting for copies of bafkqaalc: 0 of 2 complete\n": {Waiting: &api.FollowWait{Cid: next, Needed: 2}},
		"2 of 3 complete; bafkqaalb stays pinned until then": {Waiting: &api.FollowWait{Cid: next, Copies: 2, Needed: 3, Replaces: old}},
		"waiting for copies of the index or of new entries":  {FollowSpec: api.FollowSpec{Pinset: true}, State: api.FollowFetching},
	} {
		var out strings.Builder
		Follow(time.Time{})(&out, f)
		Follows(time.Time{}, false).Text(&out, f)
		if strings.Count(out.String(), want) != 2 {
			t.Errorf("want %q twice in:\n%s", want, &out)
		}
	}
}
