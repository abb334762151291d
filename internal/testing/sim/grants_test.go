package sim

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/testing/model"
)

// Nothing is pinned, so no message is ever sent.
func TestLeaderRemovesTheWebhooksOfEndedTokens(t *testing.T) {
	simulate(t, Options{Peers: 1, HTTP: true, ConfigurePeer: allowHost}, func(c *Cluster) {
		driver, ctx := &modelDriver{cluster: c, transports: map[model.Peer]*http.Transport{}}, context.Background()
		e := driver.Endpoint(model.Peer{Number: c.Leader().number, ID: c.Leader().ID})
		connect := func(token string) *client.Client {
			rest, err := client.New(client.Config{Addrs: []string{e.REST}, Token: token, ForceHTTP: true, HTTPClient: &http.Client{Transport: e.Transport}})
			c.must(err)
			return rest
		}
		admin, tokens := connect(""), map[string]api.Token{}
		for name, expiry := range map[string]time.Time{"kept": {}, "revoked": {}, "expired": time.Now().Add(time.Minute)} {
			c.until("the token exists", func() (err error) {
				tokens[name], err = admin.CreateToken(ctx, api.Token{Namespace: api.DefaultNamespace, ExpiresAt: expiry,
					Scopes: api.NewScopes(api.ScopeRead, api.ScopeWebhook)})
				return err
			})
			_, err := connect(tokens[name].Secret).CreateWebhook(ctx, api.Webhook{Name: name, URL: "https://events.invalid",
				Types: []api.EventType{api.EventPinExpired}})
			c.must(err)
		}
		c.must(admin.RevokeToken(ctx, tokens["revoked"].ID))
		time.Sleep(3 * time.Minute)
		if left := everyItem(c, admin.Webhooks(ctx, "")); len(left) != 1 || left[0].Name != "kept" {
			t.Errorf("webhooks: %+v", left)
		}
	})
}
