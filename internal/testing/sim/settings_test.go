package sim

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/model"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// The seven peers include learners, and the change is made through a follower.
func TestPasswordChangesEverywhereWithinTwoSeconds(t *testing.T) {
	slow.Test(t)
	allowHost := func(_ int, c *config.Config) { c.AllowedHosts = []string{"restapi"} }
	simulate(t, Options{Peers: 7, HTTP: true, ConfigurePeer: allowHost}, func(c *Cluster) {
		driver := &modelDriver{cluster: c, transports: map[model.Peer]*http.Transport{}}
		connect := func(p *Peer, password string) *client.Client {
			e := driver.Endpoint(model.Peer{Number: p.number, ID: p.ID})
			rest, err := client.New(client.Config{Addrs: []string{e.REST}, User: "ann", Password: password, HTTPClient: &http.Client{Transport: e.Transport}})
			c.must(err)
			return rest
		}
		c.until("the cluster has settings", func() error {
			_, err := connect(c.Follower(), "").ChangeSettings(context.Background(), api.SettingsChange{Set: map[string]string{"replication.max": "3"}})
			return err
		})
		old := ""
		for _, password := range []string{"first password", "second password"} {
			deadline := time.Now().Add(2 * time.Second)
			_, err := connect(c.Follower(), old).ChangeSettings(context.Background(), api.SettingsChange{Set: map[string]string{"http.users.ann": password}})
			c.must(err)
			time.Sleep(time.Until(deadline))
			for _, p := range c.Peers() {
				_, refused := connect(p, old).Version(context.Background())
				if _, err := connect(p, password).Version(context.Background()); err != nil || api.CodeOf(refused) != api.CodeUnauthorized {
					t.Errorf("peer %d: the new password gives %v, and the old one %v", p.number, err, refused)
				}
			}
			old = password
		}
	})
}

// A peer that has missed a change accepts the password on its disk only once it has found no leader.
func TestStartingPeerRefusesAWithdrawnPassword(t *testing.T) {
	slow.Test(t)
	allowHost := func(_ int, c *config.Config) { c.AllowedHosts = []string{"restapi"} }
	simulate(t, Options{Peers: 3, HTTP: true, ConfigurePeer: allowHost}, func(c *Cluster) {
		driver, ctx := &modelDriver{cluster: c, transports: map[model.Peer]*http.Transport{}}, context.Background()
		post := func(p *Peer, password, path, body string) error {
			e := driver.Endpoint(model.Peer{Number: p.number, ID: p.ID})
			r, err := http.NewRequestWithContext(ctx, http.MethodPost, e.REST+path, strings.NewReader(body))
			c.must(err)
			r.SetBasicAuth("ann", password)
			response, err := e.Transport.RoundTrip(r)
			if err != nil {
				return err
			}
			if response.Body.Close(); response.StatusCode != http.StatusOK {
				return errors.New(response.Status)
			}
			return nil
		}
		leader, late := c.Leader(), c.Follower()
		c.until("the first password is set", func() error { return post(leader, "", "/config", `{"set":{"http.users.ann":"old"}}`) })
		late.Stop()
		c.must(post(leader, "old", "/config", `{"set":{"http.users.ann":"new"}}`)) // it outlasts its own password
		c.Isolate(late, true)
		c.must(late.start())
		time.Sleep(5 * time.Second)
		if err := post(late, "old", "/token", ""); err == nil || !strings.HasPrefix(err.Error(), "503") {
			t.Errorf("a starting peer answers the old password with %v", err)
		}
		time.Sleep(30 * time.Second)
		if err := post(late, "old", "/token", ""); err != nil {
			t.Errorf("a peer without a leader locks the operator out: %v", err)
		}
		c.Heal()
		c.until("the new password works", func() error { return post(late, "new", "/token", "") })
		if post(late, "old", "/token", "") == nil {
			t.Error("the old password still works")
		}
	})
}
