package sim

import (
	"context"
	"fmt"
	"io"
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

func allowHost(_ int, c *config.Config) { c.AllowedHosts = []string{"restapi"} }

// The seven peers include learners, and the change is made through a follower.
func TestPasswordChangesEverywhereWithinTwoSeconds(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 7, HTTP: true, ConfigurePeer: allowHost}, func(c *Cluster) {
		driver := &modelDriver{cluster: c, transports: map[model.Peer]*http.Transport{}}
		connect := func(p *Peer, password string) *client.Client {
			e := driver.Endpoint(model.Peer{Number: p.number, ID: p.ID})
			rest, err := client.New(client.Config{Addrs: []string{e.REST}, User: "ann", Password: password, ForceHTTP: true, HTTPClient: &http.Client{Transport: e.Transport}})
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

// A peer that may have missed a change accepts the passwords that it has only for diagnostics.
func TestPeerWithoutALeaderRefusesAWithdrawnPassword(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 3, HTTP: true, ConfigurePeer: allowHost}, func(c *Cluster) {
		driver, ctx := &modelDriver{cluster: c, transports: map[model.Peer]*http.Transport{}}, context.Background()
		send := func(p *Peer, password, request, body string) error {
			e := driver.Endpoint(model.Peer{Number: p.number, ID: p.ID})
			method, path, _ := strings.Cut(request, " ")
			r, err := http.NewRequestWithContext(ctx, method, e.REST+path, strings.NewReader(body))
			c.must(err)
			r.SetBasicAuth("ann", password)
			response, err := e.Transport.RoundTrip(r)
			if err != nil {
				return err
			}
			text, _ := io.ReadAll(response.Body)
			if response.Body.Close(); response.StatusCode >= http.StatusMultipleChoices {
				return fmt.Errorf("%s %.300s", response.Status, text)
			}
			return nil
		}
		leader, late := c.Leader(), c.Follower()
		onlyDiagnostics := func(when string) {
			for _, request := range []string{"POST /token", "GET /audit", "GET /content/file/ipfs/bafkqaaa", "GET /ui/pins"} {
				if err := send(late, "old", request, ""); err == nil || !strings.HasPrefix(err.Error(), "503") {
					t.Errorf("%s, %s with the old password gets %v", when, request, err)
				}
			}
			for _, request := range []string{"GET /id", "GET /peers", "GET /health/alerts", "GET /metrics", "GET /workers", "GET /overview", "GET /ui/"} {
				if err := send(late, "old", request, ""); err != nil {
					t.Errorf("%s, the operator is locked out of %s: %v", when, request, err)
				}
			}
		}
		c.until("the first password is set", func() error { return send(leader, "", "POST /config", `{"set":{"http.users.ann":"old"}}`) })
		c.Isolate(late, true)
		c.must(send(leader, "old", "POST /config", `{"set":{"http.users.ann":"new"}}`)) // it outlasts its own password
		time.Sleep(11 * time.Second)
		onlyDiagnostics("cut off")
		late.Stop()
		c.must(late.start())
		time.Sleep(5 * time.Second)
		if err := send(late, "old", "POST /token", ""); err == nil || !strings.HasPrefix(err.Error(), "503") {
			t.Errorf("a starting peer answers the old password with %v", err)
		}
		time.Sleep(30 * time.Second)
		onlyDiagnostics("restarted")
		c.Heal()
		c.until("the new password works", func() error { return send(late, "new", "POST /token", "") })
		if send(late, "old", "GET /id", "") == nil {
			t.Error("the old password still works")
		}
	})
}
