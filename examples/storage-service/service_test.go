package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// startPeer runs a peer on loopback and returns the address of its REST API and an administrator's token.
func startPeer(t *testing.T) (addr, adminToken string) {
	t.Helper()
	const anyPort = "/ip4/127.0.0.1/tcp/0"
	peer := must(holdfast.New(holdfast.Options{Dir: t.TempDir(), Settings: map[string]string{
		"ipfs.public": "false", "disk.reserve": "0", "cluster.listen": anyPort, "ipfs.swarm": anyPort,
		"restapi.listen": anyPort, "ipfsproxy.listen": "", "pinsvc.listen": ""}}))
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- peer.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	var token api.Token
	eventually(t, "the new cluster raises its command version", func() bool {
		var err error
		token, err = peer.Client().CreateToken(t.Context(), api.Token{Namespace: api.DefaultNamespace, Scopes: api.NewScopes(api.ScopeAdmin)})
		if err != nil && api.CodeOf(err) != api.CodeUnsupported {
			t.Fatal(err)
		}
		return err == nil
	})
	return peer.Addresses()["restapi.listen"][0], token.Secret
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(time.Minute); !done(); <-tick.C {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// request sends a request to the service, checks the status and decodes a successful response.
func request[T any](t *testing.T, s *service, method, target, token string, status int) (result T) {
	t.Helper()
	r, w := httptest.NewRequestWithContext(t.Context(), method, target, nil), httptest.NewRecorder()
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	s.handler().ServeHTTP(w, r)
	if w.Code != status {
		t.Fatalf("%s %s: status %d, want %d: %s", method, target, w.Code, status, w.Body)
	}
	if status == http.StatusOK {
		if err := json.Unmarshal(w.Body.Bytes(), &result); err != nil {
			t.Fatal(err)
		}
	}
	return result
}

func TestSignUpUploadAndBill(t *testing.T) {
	addr, adminToken := startPeer(t)
	p := starterPlan()
	p.maxBytes = 3 << 20
	s := must(newService([]string{addr}, adminToken, p, slog.New(slog.NewTextHandler(t.Output(), nil))))
	ann := request[account](t, s, "POST", "/signup", "", http.StatusOK)
	bob := request[account](t, s, "POST", "/signup", "", http.StatusOK)

	browser := must(client.New(client.Config{Addrs: []string{addr}}))
	random := rand.NewChaCha8([32]byte{})
	upload := func(to api.UploadURL) (api.AddedOutput, error) {
		content := make([]byte, 2<<20)
		_, _ = random.Read(content)
		return browser.UploadTo(t.Context(), to.URL, "photo.jpg", bytes.NewReader(content))
	}
	url := request[api.UploadURL](t, s, "POST", "/uploads?name=holiday", ann.Token, http.StatusOK)
	added := must(upload(url))
	if pin := must(must(s.connect(ann.Token)).Allocation(t.Context(), added.Cid)); pin.Name != "holiday" {
		t.Errorf("the pin is named %q", pin.Name)
	}
	if _, err := must(s.connect(bob.Token)).Allocation(t.Context(), added.Cid); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("another customer looks up the pin: %v", err)
	}
	if _, err := upload(url); err == nil {
		t.Error("the upload URL worked twice")
	}
	if _, err := upload(request[api.UploadURL](t, s, "POST", "/uploads", ann.Token, http.StatusOK)); !errors.Is(err, api.ErrOverQuota) {
		t.Errorf("an upload above the quota: %v", err)
	}

	// 2 MiB accrue about 580 byte-hours a second.
	var own []invoice
	eventually(t, "the customer has byte-hours", func() bool {
		own = request[[]invoice](t, s, "GET", "/invoices", ann.Token, http.StatusOK)
		return len(own) == 0 || own[0].ByteHours.Sign() > 0
	})
	if len(own) != 1 || own[0].Customer != ann.Customer || own[0].Cents.Int64() != 1 {
		t.Errorf("the customer's invoices: %+v", own)
	}
	all := request[[]invoice](t, s, "GET", "/invoices", adminToken, http.StatusOK)
	if len(all) != 2 || !slices.ContainsFunc(all, func(i invoice) bool { return i.Customer == bob.Customer && i.Cents.Sign() == 0 }) {
		t.Errorf("all invoices: %+v", all)
	}

	request[[]invoice](t, s, "GET", "/invoices?month=January", ann.Token, http.StatusBadRequest)
	for _, token := range []string{"", "password", ann.Token[:len(ann.Token)-1]} {
		request[[]invoice](t, s, "GET", "/invoices", token, http.StatusUnauthorized)
		request[api.UploadURL](t, s, "POST", "/uploads", token, http.StatusUnauthorized)
	}
}

func TestBill(t *testing.T) {
	report := api.UsageReport{Days: []api.DailyUsage{
		{Day: "2030-01-30", ByteHours: 2 * byteHoursPerGiBMonth}, {Day: "2030-01-31", ByteHours: byteHoursPerGiBMonth},
		{Day: "2030-02-01", ByteHours: 1},
		{Day: "2030-03-01", ByteHours: math.MaxUint64}, {Day: "2030-03-02", ByteHours: math.MaxUint64},
	}}
	for month, cents := range map[string]int64{"2029-12": 0, "2030-01": 24, "2030-02": 1, "2030-03": 376545079} {
		if got := starterPlan().bill(report, month); got.Cents.Int64() != cents {
			t.Errorf("%s: %s cents, want %d", month, got.Cents, cents)
		}
	}
}
