package auth

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestRepeatedWrongPasswordIsOneGuess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(Config{Users: map[string]string{"ann": "new", "bob": "other"}}, slog.New(slog.DiscardHandler))
		login := func(user, password string) api.Code {
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.SetBasicAuth(user, password)
			if _, refusal := a.Policy().Authenticate(r); refusal != nil {
				return refusal.Err.Code
			}
			return ""
		}
		const outdatedClients = 3
		for i := range 100 {
			if got := login("ann", "old"+strconv.Itoa(i%outdatedClients)); got != api.CodeUnauthorized {
				t.Fatalf("attempt %d with an old password: %q", i, got)
			}
		}
		if got := login("ann", "new"); got != "" {
			t.Errorf("the new password: %q", got)
		}
		checked := outdatedClients
		for i := range 100 { // neither a repetition between guesses nor that of a throttled guess earns another
			login("ann", "old0")
			login("ann", "guess"+strconv.Itoa(i))
			if login("ann", "guess"+strconv.Itoa(i)) == api.CodeUnauthorized {
				checked++
			}
		}
		if checked != freeAttempts+1 {
			t.Errorf("%d different passwords were checked at once", checked)
		}
		if got := login("bob", "other"); got != api.CodeRateLimited {
			t.Errorf("a right password among guesses: %q", got)
		}
	})
}
