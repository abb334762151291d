package sim

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// A peer that has missed a write and has no leader does not deny the write, in a list or in an export.
func TestPeerWithoutLeaderDeniesNothing(t *testing.T) {
	simulate(t, inOwnZones(3), func(c *Cluster) {
		c.awaitVoters(3)
		behind := c.Follower()
		behind.Stop()
		c.Pin(c.Leader(), 1, api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1})
		for _, p := range c.others(behind) {
			p.Stop()
		}
		c.must(behind.start())
		time.Sleep(time.Minute)
		rest := &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return behind.Dial(ctx, "restapi") }}}
		for path, want := range map[string]int{
			"/allocations/CID": 503, "/pins/CID": 503, "/pins/CID/explain": 503, "/allocations": 503, "/pins?count=true": 503, "/usage": 503,
			"/namespaces": 503, "/tokens": 503, "/audit": 503, "/changes?since=0": 503, "/events?follow=false&oldest=true": 503,
			"/allocations?local-read=true": 204, "/id": 200, "/peers": 200, "/overview": 200,
		} {
			response, err := rest.Get("http://restapi" + strings.Replace(path, "CID", Cid(1).String(), 1))
			c.must(err)
			if response.Body.Close(); response.StatusCode != want {
				t.Errorf("GET %s: %s, want %d", path, response.Status, want)
			}
		}
		pinset := admin.DialPinset(dir, func(ctx context.Context) (net.Conn, error) { return behind.Dial(ctx, "admin") })
		export := func(of admin.Pinset) error {
			_, err := of.Dump(context.Background(), "", func(uint64) error { return nil }, func(backup.Record) error { return nil })
			return err
		}
		if err := export(pinset); err == nil || !strings.Contains(err.Error(), "--local-read") {
			t.Errorf("the export: %v", err)
		}
		if err := export(admin.LocalRead(pinset)); err != nil {
			t.Errorf("the local export: %v", err)
		}
		if _, err := pinset.Hash(context.Background()); err != nil {
			t.Errorf("the hash, which a recovery needs: %v", err)
		}
		for _, p := range c.others(behind) {
			c.must(p.start())
		}
	})
}
