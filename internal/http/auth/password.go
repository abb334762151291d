package auth

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// checkPassword returns the user whose password r carries, with basic authentication or as a bearer
// token. A password that succeeded before is accepted even from a throttled address.
func (p *Policy) checkPassword(r *http.Request) (string, *Refusal) {
	given, throttle := r.Header.Get("Authorization"), p.shared.throttle
	if given == "" {
		return "", refuse(api.CodeUnauthorized, "unauthorized: %s", p.credentialsHint())
	}
	if refusal := p.checkUsersKnown(); refusal != nil {
		return "", refusal
	}
	if user, ok := throttle.cachedUser(given, p.Users); ok {
		return user, nil
	}
	from := remoteAddress(r)
	if wait, ok := throttle.allow(from, given, time.Now()); !ok {
		return "", &Refusal{Wait: wait,
			Err: api.Errorf(api.CodeRateLimited, "too many failed logins from your address; try again in %s", wait.Round(time.Second))}
	}
	user, ok, err := p.matchPassword(r)
	if err != nil {
		return "", &Refusal{Err: api.AsError(err)}
	}
	if ok {
		throttle.recordSuccess(given, user, p.Users[user])
		return user, nil
	}
	delay, attempts := throttle.recordFailure(from, given, time.Now())
	if attempts > 0 {
		p.shared.logger.Warn("wrong credentials", "from", from, "attempts", attempts, "method", r.Method, "path", api.RedactPath(r.URL.Path))
	}
	return "", &Refusal{Wait: delay,
		Err: api.Errorf(api.CodeUnauthorized, "unauthorized: the password or bearer token matches no user in this peer's http.users")}
}

func (p *Policy) credentialsHint() string {
	const password = "send an API token, or a user name and password from this peer's http.users"
	const certificate = "present a client certificate signed by this peer's http.client_ca"
	switch {
	case p.Clients == nil:
		return password
	case len(p.Users) == 0:
		return "send an API token, or " + certificate
	}
	return password + ", or " + certificate
}

// matchPassword returns the user whose password r carries. A bearer token is a plain-text password or
// "user:password". A hashed password needs the user name, so that a request costs at most one hash.
func (p *Policy) matchPassword(r *http.Request) (user string, ok bool, err error) {
	name, password, named := r.BasicAuth()
	if !named {
		given := bearer(r)
		for name, stored := range p.Users {
			if given != "" && !isHash(stored) && equal(given, stored) {
				user, ok = name, true
			}
		}
		if name, password, named = strings.Cut(given, ":"); ok || !named {
			return user, ok, nil
		}
	}
	ok, err = p.isPasswordOf(r.Context(), name, password)
	return name, ok, err
}

// couldBeLogin reports whether credentials that look like an API token could be those of a user.
func (p *Policy) couldBeLogin(r *http.Request) bool {
	name, _, named := r.BasicAuth()
	if !named {
		name, _, _ = strings.Cut(bearer(r), ":")
	}
	for user, stored := range p.Users {
		if tokenStart.MatchString(user+" "+stored) || user == name && isHash(stored) {
			return true
		}
	}
	return false
}

func (p *Policy) isPasswordOf(ctx context.Context, user, password string) (bool, error) {
	stored, known := p.Users[user]
	if isHash(stored) {
		return p.shared.hashes.verify(ctx, stored, password)
	}
	return equal(password, stored) && known, nil
}

// equal reports whether two passwords are equal. It compares their digests in constant time, so
// timing reveals neither content nor length.
func equal(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}
