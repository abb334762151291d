package dev

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// chdirToSite changes to a new directory with site/page, site/.env and the link current to site.
func chdirToSite(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Mkdir("site", 0o700), os.WriteFile("site/page", []byte("hello"), 0o600),
		os.WriteFile("site/.env", []byte("secret"), 0o600), os.Symlink("site", "current")); err != nil {
		t.Fatal(err)
	}
}

// The add needs no password although the APIs do. It has its copies when the cluster is ready, follows the link that
// it is given, and leaves hidden files out.
func TestAdd(t *testing.T) {
	const user, password = "ann", "a-long-password"
	chdirToSite(t)
	for peers, copies := range map[int]int{1: 1, 3: 2} {
		c, err := New(Options{Peers: peers, Dir: t.TempDir(), Shift: freeShift(t, peers), Gateway: true, Add: []string{"current", "site/page"},
			Logger:      slog.New(slog.DiscardHandler),
			Environment: func(name string) (string, bool) { return user + ":" + password, name == "CLUSTER_HTTP_USERS" }})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		err = c.Run(ctx, func(running []Peer) {
			defer stop()
			rest, err := client.New(client.Config{Addrs: []string{running[0].REST}, User: user, Password: password})
			if err != nil || len(c.Added()) != 2 {
				t.Fatalf("%+v, %v", c.Added(), err)
			}
			for _, added := range c.Added() {
				status, err := rest.Status(ctx, added.Cid, false)
				pinned := 0
				for _, holder := range status.PeerMap {
					if holder.Status == api.StatusPinned {
						pinned++
					}
				}
				if pinned != copies || added.Copies != copies {
					t.Errorf("%+v is pinned on %d of %d peers, want %d: %v", added, pinned, peers, copies, err)
				}
			}
			site, page := c.Added()[0].Link, c.Added()[1].Link
			for link, found := range map[string]bool{site + "/page": true, page: true, site + "/.env": false} {
				status, body := getLink(t, strings.Replace(link, "//", "//"+user+":"+password+"@", 1))
				if found && body != "hello" || !found && status != http.StatusNotFound {
					t.Errorf("%s: %d %s", link, status, body)
				}
			}
		})
		if stop(); err != nil {
			t.Fatal(err)
		}
	}
}

func getLink(t *testing.T, link string) (status int, body string) {
	response, err := http.Get(link)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(data)
}

func TestAddIsRefusedBeforeTheStart(t *testing.T) {
	chdirToSite(t)
	for _, test := range []struct{ path, dir, want string }{
		{"absent", "peers", "no such file"},
		{".", "new/peers", "private keys"},
		{"current", "site/peers", "private keys"},
		{"site", "current/peers", "private keys"},
		{"site/page", "site", "private keys"},
		{"site", "site-peers", ""},
	} {
		_, err := New(Options{Peers: 1, Dir: test.dir, Add: []string{test.path}, Environment: func(string) (string, bool) { return "", false }})
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

// A failed add stops the cluster, which is then never ready.
func TestFailedAddStopsTheCluster(t *testing.T) {
	chdirToSite(t)
	c, err := New(Options{Peers: 1, Dir: t.TempDir(), Shift: freeShift(t, 1), Add: []string{"site"}, Logger: slog.New(slog.DiscardHandler),
		Environment: func(string) (string, bool) { return "", false }})
	if err := errors.Join(err, os.Rename("site", "moved")); err != nil {
		t.Fatal(err)
	}
	if err := c.Run(t.Context(), func([]Peer) { t.Fatal("it is ready") }); err == nil || !strings.HasPrefix(err.Error(), "--add site: ") {
		t.Errorf("got %v", err)
	}
}
