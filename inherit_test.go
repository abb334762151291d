package holdfast_test

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast"
)

// A peer that joins does not open a gateway that the cluster has closed.
func TestJoinerInheritsGatewayAuth(t *testing.T) {
	closed, open := quiet("first"), quiet("second")
	closed["http.users"], closed["ipfs.gateway_auth"] = "admin:a-long-password", "true"
	open["ipfs.gateway_listen"] = "/ip4/127.0.0.1/tcp/0"
	first, _ := start(t, holdfast.Options{Dir: t.TempDir(), Settings: closed})
	token, err := first.CreateToken(t.Context(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	options := holdfast.Options{Dir: t.TempDir(), Join: token, Settings: open}
	second, err := holdfast.New(options)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = second.Run(t.Context()) }() // Ready returns the error
	if err := second.Ready(t.Context()); err == nil || !strings.Contains(err.Error(), "set http.users") {
		t.Fatalf("a gateway without credentials: %v", err)
	}
	open["ipfs.gateway_auth"] = "false"
	start(t, options)
}
