package deciding

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestConfirmationFromTheFutureKeepsItsLength(t *testing.T) {
	now, u := time.Unix(2e9, 0), &Unpins{cfg: Guard{Window: time.Hour}}
	ahead := now.AddDate(1, 0, 0)
	account := &api.UnpinAccount{At: ahead, Meant: ahead.Add(time.Hour), Token: "token", Used: ahead}
	u.decay(account, now)
	if end := now.Add(time.Hour); !account.Meant.Equal(end) || !u.validToken(account, "token", now) || u.validToken(account, "token", end) {
		t.Errorf("after the clock was set back to %s, the account is %+v", now, account)
	}
}
