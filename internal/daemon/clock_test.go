package daemon

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// startSkewed starts a peer whose clock is skew ahead. It joins the cluster of founder, unless that is nil.
func startSkewed(t *testing.T, name string, founder *Daemon, skew *atomic.Int64) *Daemon {
	d, _ := runSkewed(t, newSkewed(t, name, founder, skew))
	return d
}

// newSkewed is startSkewed without the start.
func newSkewed(t *testing.T, name string, founder *Daemon, skew *atomic.Int64) Options {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	const anyPort = "/ip4/127.0.0.1/tcp/0"
	settings, err := config.Load("", func(string) (string, bool) { return "", false }, map[string]string{"peername": name, "ipfs.public": "false",
		"cluster.listen": anyPort, "restapi.listen": anyPort, "ipfsproxy.listen": anyPort, "pinsvc.listen": anyPort, "ipfs.swarm": anyPort})
	check(err)
	settings.Config.DiskReserve = 0
	dir := t.TempDir()
	if founder == nil {
		_, err = datadir.Bootstrap(dir)
		check(err)
	} else {
		identity, err := datadir.EnsureIdentity(dir)
		check(err)
		issued, err := founder.CreateToken(t.Context(), time.Hour)
		check(err)
		token, err := join.ParseToken(issued.Token)
		check(err)
		check(join.ByToken(t.Context(), dir, token, identity, settings.Config, api.Version{}))
	}
	own, err := datadir.Load(dir)
	check(err)
	return Options{Peer: own, Config: settings.Config, Seams: Seams{Wall: func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }}}
}

func runSkewed(t *testing.T, options Options) (_ *Daemon, stop func()) {
	d, err := New(options)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	done := make(chan error, 1)
	go func() { done <- d.Run(ctx) }()
	select {
	case <-d.Ready():
	case err := <-done:
		t.Fatalf("the peer ended: %v", err)
	}
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return d, stop
}

// timesIn has the times in the responses about capabilities, tokens and upload URLs.
type timesIn struct {
	Secret, Path string
	Time         time.Time
	ExpiresAt    time.Time `json:"expires_at"`
}

func requestTimes(t *testing.T, method, url, token string) (out timesIn) {
	t.Helper()
	var form io.Reader
	if strings.Contains(url, "/add?") || strings.Contains(url, api.UploadURLPrefix) {
		form = strings.NewReader("--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n" + url + "\r\n--x--\r\n")
	}
	request, err := http.NewRequestWithContext(t.Context(), method, url, form)
	if err != nil {
		t.Fatal(err)
	}
	if request.Close = true; form != nil {
		request.Header.Set("Content-Type", "multipart/form-data; boundary=x")
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK || json.Unmarshal(body, &out) != nil {
		t.Fatalf("%s: %s %s %v", url, response.Status, body, err)
	}
	return out
}

// INV-EXPIRY: a peer with a wrong clock stores and checks the time of the majority. The other two
// clocks are shifted, so that the system's is the wrong one and any use of time.Now shows.
func TestWrongClock(t *testing.T) {
	slow.Test(t)
	var skews [3]atomic.Int64
	founder := startSkewed(t, "a", nil, &skews[0])
	peers := []*Daemon{founder, startSkewed(t, "b", founder, &skews[1]), startSkewed(t, "c", founder, &skews[2])}
	for wrong, shift := range []time.Duration{-2 * 365 * 24 * time.Hour, 72 * time.Hour} { // the leader is ahead; a follower is behind
		for i := range skews {
			skews[i].Store(int64(shift))
		}
		skews[wrong].Store(0)
		near := func(at time.Time, in time.Duration) bool { return (time.Until(at) - shift - in).Abs() < 5*time.Minute }
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		for !near(peers[0].now(), 0) || !near(peers[1].now(), 0) || !near(peers[2].now(), 0) {
			if !backoff.Sleep(ctx, 50*time.Millisecond) {
				t.Fatal("the peers do not agree on the time")
			}
		}
		cancel()
		rest, proxy := urlOf(t, peers[wrong].rest), urlOf(t, peers[wrong].proxy)
		post := func(url string) timesIn { return requestTimes(t, "POST", url, "") }
		token, upload := post(rest+"/tokens?namespace=default&scope=read&expire-in=1h"), post(rest+"/upload-urls?expiry=1h&expire-in=1h")
		told := requestTimes(t, "GET", rest+"/capabilities", token.Secret)
		if !near(token.ExpiresAt, time.Hour) || !near(upload.ExpiresAt, time.Hour) || !near(told.Time, 0) {
			t.Errorf("peer %d: at %s, a token expires at %s and a URL at %s", wrong, told.Time, token.ExpiresAt, upload.ExpiresAt)
		}
		before := peers[wrong].state.Applied()
		for _, url := range []string{rest + upload.Path, rest + "/add?expire-in=1h", proxy + "/api/v0/add?expire-in=1h",
			rest + "/pins/" + numbered(t, wrong).String() + "?expire-in=1h"} {
			post(url)
		}
		right := 0
		for pin, err := range peers[wrong].cluster.Allocations(t.Context(), api.PinFilter{}) { // another peer may lag
			if err == nil && pin.Revision > before && near(pin.Timestamp, 0) && near(pin.ExpireAt, time.Hour) {
				right++
			}
		}
		if right != 4 {
			t.Errorf("peer %d: %d of 4 pins have the agreed times", wrong, right)
		}
	}
}

// A peer that starts with a wrong clock sets no expiry while it is alone, and otherwise takes the other's time.
func TestStartWithAWrongClock(t *testing.T) {
	slow.Test(t)
	const newToken = "/tokens?namespace=default&scope=read&expire-in=1h"
	var first, second atomic.Int64
	options := newSkewed(t, "a", nil, &first)
	founder, stop := runSkewed(t, options)
	requestTimes(t, "POST", urlOf(t, founder.rest)+newToken, "")
	stop()
	first.Store(int64(-72 * time.Hour))
	founder, _ = runSkewed(t, options)
	request, _ := http.NewRequestWithContext(t.Context(), "POST", urlOf(t, founder.rest)+newToken, nil)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	if _ = response.Body.Close(); response.StatusCode != api.CodeConflict.HTTPStatus() {
		t.Errorf("a token from a lone peer that is behind: %s", response.Status)
	}

	first.Store(0)
	if err := founder.monitor.Report(t.Context()); err != nil {
		t.Fatal(err)
	}
	second.Store(int64(72 * time.Hour))
	token := requestTimes(t, "POST", urlOf(t, startSkewed(t, "b", founder, &second).rest)+newToken, "")
	if left := time.Until(token.ExpiresAt); (left - time.Hour).Abs() > 5*time.Minute {
		t.Errorf("a token from one of two peers that is ahead expires in %s", left)
	}
}
