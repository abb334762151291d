package settings

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/observe/drift"
)

// MayLogIn reports whether the leader, whose settings are c, or a peer that is up may accept a user. That is true
// of any name if a peer accepts client certificates, or if there are no users, as in a program that embeds a peer
// and names its callers itself.
func MayLogIn(c *Combined, reports drift.Source, user string) bool {
	stored := c.stored.parsed.config.Users
	if c.Config.Users[user] != "" || stored[user] != "" || c.Config.ClientCA != "" {
		return true
	}
	var certificates bool
	reports(func(_ string, _ bool, values map[string]string) {
		certificates = certificates || values["http.client_ca"] != ""
	})
	own := ownUsers(reports)
	return certificates || listsUser(own, user) || own == "" && len(stored)+len(c.Config.Users) == 0
}

// ownUsers returns the names in the peers' own http.users, each between commas.
func ownUsers(reports drift.Source) (list string) {
	for _, status := range drift.Statuses(reports) {
		if names := status.Overrides[UsersKey].Value; names != "" {
			list += "," + names + ","
		}
	}
	return list
}

func listsUser(list, user string) bool { return strings.Contains(list, ","+user+",") }

// endGrantsOfRemoved ends the grants of the users that a change removes, unless a peer has them as its own. It
// precedes the change, so that a request which fails here can be repeated.
func (s Service) endGrantsOfRemoved(ctx context.Context, old, next Values) error {
	if old[UsersKey] == next[UsersKey] || s.EndGrants == nil {
		return nil
	}
	before, err := parseUsers(old[UsersKey])
	if err != nil {
		return err
	}
	after, err := parseUsers(next[UsersKey])
	if err != nil {
		return err
	}
	own := ownUsers(s.Reports)
	for user := range before {
		if after[user] != "" || listsUser(own, user) {
			continue
		}
		if err := s.EndGrants(ctx, user); err != nil {
			return fmt.Errorf("remove the webhooks, links and upload URLs of %.80q: %w", user, err)
		}
	}
	return nil
}
