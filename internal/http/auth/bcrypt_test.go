package auth

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The hash of "U*U" after its prefix, as computed by libxcrypt.
const vector = "$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW"

func login(user, password string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	if user == "" {
		r.Header.Set("Authorization", "Bearer "+password)
	} else {
		r.SetBasicAuth(user, password)
	}
	return r
}

func TestHashedPasswords(t *testing.T) {
	users := map[string]string{"a": "$2a" + vector, "b": "$2b" + vector, "y": "$2y" + vector, "plain": "text"}
	a := New(Config{Users: users}, slog.New(slog.DiscardHandler))
	hashes := 0
	a.hashes.compare = func(hash, password []byte) error {
		hashes++
		return bcrypt.CompareHashAndPassword(hash, password)
	}
	for _, test := range []struct {
		user, password, want string
		hashes               int
	}{
		{"a", "U*U", "a", 1}, {"b", "U*U", "b", 1}, {"y", "U*U", "y", 1},
		{"a", "U*U", "a", 0},
		{"", "a:U*U", "a", 0}, // the same credential in another header
		{"a", "wrong", "", 1}, {"a", "wrong", "", 0},
		{"a", users["a"], "", 1}, {"", users["a"], "", 0}, {"", "a:" + users["a"], "", 0},
		{"", "U*U", "", 0}, // it names no user
		{"", "text", "plain", 0}, {"", "plain:text", "plain", 0},
		{"nobody", "", "", 0},
	} {
		hashes = 0
		caller, refusal := a.Policy().Authenticate(login(test.user, test.password))
		if caller.User != test.want || (refusal == nil) != (test.want != "") || hashes != test.hashes {
			t.Errorf("%+v: user %q, refusal %v, %d hashes", test, caller.User, refusal, hashes)
		}
	}
	a.Set(Config{Users: map[string]string{"a": "other"}})
	if _, refusal := a.Policy().Authenticate(login("a", "U*U")); refusal == nil {
		t.Error("the old password outlives a reload")
	}
}

func TestHashingIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVerifier()
		var running, total, busy atomic.Int32
		v.compare = func(_, _ []byte) error {
			if total.Add(1); running.Add(1) > 1 {
				t.Error("two hashes at once")
			}
			time.Sleep(3 * time.Second)
			running.Add(-1)
			return nil
		}
		verifyAll := func(password func(int) string) {
			var all sync.WaitGroup
			for i := range 20 {
				all.Go(func() {
					if _, err := v.verify(t.Context(), "hash", password(i)); api.CodeOf(err) == api.CodeUnavailable {
						busy.Add(1)
					}
				})
			}
			all.Wait()
		}
		if verifyAll(func(int) string { return "same" }); total.Load() != 1 || busy.Load() != 0 {
			t.Errorf("one credential took %d hashes; %d logins were refused", total.Load(), busy.Load())
		}
		if verifyAll(strconv.Itoa); busy.Load() != 16 {
			t.Errorf("%d of 20 logins gave up in the queue, want all that could not begin in 10 s", busy.Load())
		}
	})
}

func TestWrongPasswordsDoNotEvictRightOnes(t *testing.T) {
	v := newVerifier()
	right := [32]byte{31: 1}
	v.remember(right, true)
	for i := range 3 * maxCredentials {
		v.remember([32]byte{byte(i), byte(i >> 8)}, false)
	}
	if match, _ := v.recall(right); !match || len(v.results) > maxCredentials {
		t.Errorf("kept: %v, entries: %d", match, len(v.results))
	}
}
