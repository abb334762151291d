package sim

import (
	"context"
	"net/http"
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
